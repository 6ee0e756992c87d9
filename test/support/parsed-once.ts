import type * as crypto from 'node:crypto';

/** Node's crypto, parsing each certificate and key only once: OpenSSL 3 takes up to a millisecond, and tests repeat whole runs. The results are immutable. */
export function withParsedOnce(real: typeof crypto): typeof crypto {
  const certificate = once((input: crypto.BinaryLike) => new real.X509Certificate(input));
  return {
    ...real,
    createPrivateKey: once(real.createPrivateKey),
    X509Certificate: new Proxy(real.X509Certificate, {
      construct: (_, [input]: [crypto.BinaryLike]) => certificate(input),
    }),
  };
}

function once<Input, Parsed>(parse: (input: Input) => Parsed): (input: Input) => Parsed {
  const known = new Map<string, Parsed>();
  return input => {
    if (typeof input !== 'string' && !Buffer.isBuffer(input)) return parse(input);
    const key = Buffer.from(input).toString('latin1');
    const parsed = known.get(key) ?? parse(input);
    known.set(key, parsed);
    return parsed;
  };
}

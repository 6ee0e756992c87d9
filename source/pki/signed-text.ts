import { verify, type KeyObject } from 'node:crypto';

/** Ed25519 and Ed448 have their own digest; `openssl dgst -sha256 -verify` checks all others. */
export function digestFor({ asymmetricKeyType: type }: KeyObject): 'sha256' | null {
  return type?.startsWith('ed') === true ? null : 'sha256';
}

/** Whether the owner of a public key has signed a text; undefined if it is no such key. */
export function isSigned(text: string, signature: Buffer, key: KeyObject | undefined): boolean | undefined {
  try {
    return key && verify(digestFor(key), Buffer.from(text), key, signature);
  } catch {
    return undefined;
  }
}

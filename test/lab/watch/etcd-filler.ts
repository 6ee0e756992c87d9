import { randomBytes } from 'node:crypto';
import { connect, type ClientHttp2Session } from 'node:http2';
import { varint } from '../../../source/snapshots/wal/codec';
import type { LabHost } from '../hosts/host';

const PKI = '/etc/kubernetes/pki/etcd';
/** About the size of a pod or a node. */
const VALUE_BYTES = 10_000;
/** Few enough that etcd also discards the start of its log, as in an old cluster: a new member then gets the whole database. */
const KEYS_PER_WRITE = 5;
const CLIENTS = 16;

/** The prefix of the keys. No apiserver reads them, so they stand in for objects only as far as etcd is concerned. */
export const FILLER = 'filler/';

/** A protobuf field with bytes, or with a message. */
function field(number: number, ...parts: readonly Buffer[]): Buffer {
  const content = Buffer.concat(parts);
  return Buffer.concat([Buffer.from([number * 8 + 2, ...varint(BigInt(content.length))]), content]);
}

/** Sends a TxnRequest (etcdserverpb/rpc.proto) over gRPC: the JSON gateway accepts only 4 MB/s in the lab. Returns etcd's error, or ''. */
function transact(session: ClientHttp2Session, message: Buffer): Promise<string> {
  return new Promise((resolve, reject) => {
    const frame = Buffer.concat([Buffer.alloc(5), message]);
    frame.writeUInt32BE(message.length, 1);
    const read = (headers: Readonly<Record<string, unknown>>): void => {
      if ('grpc-status' in headers) resolve(headers['grpc-status'] === '0' ? '' : JSON.stringify(headers));
    };
    session
      .request({ ':method': 'POST', ':path': '/etcdserverpb.KV/Txn', 'content-type': 'application/grpc' })
      .on('response', read)
      .on('trailers', read)
      .on('error', reject)
      .resume()
      .end(frame);
  });
}

/**
 * Writes that many keys to a master's etcd, a multiple of five.
 * @throws if etcd refuses a write for another reason than load, for example because it is full.
 */
export async function fillEtcd(master: LabHost, keys: number): Promise<void> {
  const [ca, cert, key] = await Promise.all(
    ['ca.crt', 'healthcheck-client.crt', 'healthcheck-client.key'].map(name => master.read(`${PKI}/${name}`)),
  );
  // Each request gets the session's error, too.
  const session = connect(`https://${master.address}:2379`, { ca, cert, key }).on('error', () => undefined);
  const value = field(2, randomBytes(VALUE_BYTES));
  let sent = 0;
  const put = (): Buffer => field(2, field(2, field(1, Buffer.from(FILLER + String(sent++))), value));
  const write = async (message: Buffer): Promise<void> => {
    const error = await transact(session, message);
    if (/timed out|too many|leader/.test(error)) return write(message);
    if (error !== '') throw new Error(`etcd on ${master.name} refuses a write: ${error}`);
  };
  const fill = async (): Promise<void> => {
    while (sent < keys) await write(Buffer.concat(Array.from({ length: KEYS_PER_WRITE }, put)));
  };
  await Promise.all(Array.from({ length: CLIENTS }, fill)).finally(() => session.destroy());
}

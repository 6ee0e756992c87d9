import { request as plainRequest, type ClientRequest, type IncomingMessage } from 'node:http';
import { request as tlsRequest } from 'node:https';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { connectionOptions, flat, oneLine, type Reached } from './local-request';

/** A request whose body, or whose answer's, is too large for memory. */
export interface StreamRequest extends Reached {
  readonly method: 'GET' | 'HEAD' | 'POST' | 'PATCH' | 'PUT';
  readonly content?: string | AsyncIterable<Buffer>;
}

export interface StreamAnswer {
  readonly status: number;
  /** By name in lower case; one line for each occurrence of the header. */
  readonly headers: Readonly<Record<string, string>>;
  /** Must be read to its end, or destroyed. */
  readonly body: IncomingMessage;
}

/** A server may refuse a body before it has arrived, and close the connection: its answer comes at the same time. */
const LAST_WORDS_MS = 1000;

/** Sends a request from this host. Its timeout is the longest time in which nothing is transferred. Throws what `content` throws. */
export async function streamRequest(
  asked: StreamRequest,
): Promise<StreamAnswer | { readonly error: string }> {
  const { content = '', timeoutMs = 60_000 } = asked;
  let sent: ClientRequest;
  try {
    const options = await connectionOptions(asked);
    sent = (options.protocol === 'https:' ? tlsRequest : plainRequest)({ ...options, timeout: timeoutMs });
  } catch (error) {
    return { error: oneLine(error) };
  }
  sent.setTimeout(timeoutMs, () => sent.destroy(new Error(`no answer within ${timeoutMs / 1000} s`)));
  const answered = new Promise<StreamAnswer | { readonly error: string }>(resolve => {
    sent.once('response', response => {
      const status = response.statusCode ?? 0;
      // After a refusal or a redirect, nobody needs the rest of the content.
      if (status >= 300) response.once('close', () => sent.destroy());
      resolve({ status, headers: flat(response.rawHeaders), body: response });
    });
    sent.on('error', error => setTimeout(resolve, LAST_WORDS_MS, { error: oneLine(error) }));
  });
  if (typeof content === 'string') {
    sent.end(content);
    return answered;
  }
  const thrown: Error[] = [];
  const chunks = async function* (): AsyncGenerator<Buffer> {
    try {
      yield* content;
    } catch (error) {
      thrown.push(error instanceof Error ? error : new Error(String(error)));
      throw error;
    }
  };
  // Not awaited: its source may be waiting itself.
  void pipeline(Readable.from(chunks(), { objectMode: false }), sent).catch(() => undefined);
  const answer = await answered;
  if (thrown[0] !== undefined) throw thrown[0];
  return answer;
}

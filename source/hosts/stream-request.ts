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
    // A server that may close the connection does so right after an early answer, which is then lost in the reset.
    const kept = typeof content !== 'string' && { connection: 'keep-alive' };
    const options = await connectionOptions({ ...asked, headers: { ...asked.headers, ...kept } });
    sent = (options.protocol === 'https:' ? tlsRequest : plainRequest)({ ...options, timeout: timeoutMs });
  } catch (error) {
    return { error: oneLine(error) };
  }
  sent.setTimeout(timeoutMs, () => sent.destroy(new Error(`no answer within ${timeoutMs / 1000} s`)));
  const answered = new Promise<StreamAnswer | { readonly error: string }>(resolve => {
    sent.once('response', response => {
      const { socket } = response;
      // After the answer, nobody needs the connection or the rest of the content.
      response.once('close', () => socket.destroy());
      resolve({ status: response.statusCode ?? 0, headers: flat(response.rawHeaders), body: response });
    });
    sent.on('error', error => setTimeout(resolve, LAST_WORDS_MS, { error: oneLine(error) }));
  });
  if (typeof content === 'string') {
    sent.end(content);
    return answered;
  }
  const thrown: Error[] = [];
  const chunks = async function* (): AsyncGenerator<Buffer> {
    // An error of the connection is thrown at `yield`. It is not the content's, and must not reach it.
    let reading = true;
    try {
      for await (const chunk of content) {
        reading = false;
        yield chunk;
        reading = true;
      }
    } catch (error) {
      if (reading) thrown.push(error instanceof Error ? error : new Error(String(error)));
      throw error;
    }
  };
  // Not awaited: its source may be waiting itself.
  void pipeline(Readable.from(chunks(), { objectMode: false }), sent).catch(() => undefined);
  const answer = await answered;
  if (thrown[0] !== undefined) throw thrown[0];
  return answer;
}

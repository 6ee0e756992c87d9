import { once } from 'node:events';
import { createServer } from 'node:http';
import { expect, it, onTestFinished, vi } from 'vitest';
import { streamRequest } from '../../source/hosts/stream-request';

/** Sends content without an end; `ended` tells whether its source was closed. */
async function endless(handle) {
  const server = createServer(handle).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const ended = vi.fn();
  async function* content() {
    try {
      for (;;) yield Buffer.alloc(65_536);
    } finally {
      ended();
    }
  }
  const url = `http://127.0.0.1:${server.address().port}/`;
  return { ended, answer: await streamRequest({ url, method: 'PATCH', content: content() }) };
}

it('a connection that is lost during an upload is no error of its content', async () => {
  const { answer, ended } = await endless(request => request.once('data', () => request.socket.destroy()));
  expect(answer).toEqual({ error: expect.stringMatching(/EPIPE|ECONNRESET|hang up/) });
  expect(ended).toHaveBeenCalled();
});

it('an upload ends when it is redirected', async () => {
  const { answer, ended } = await endless((_, response) => response.writeHead(308).end());
  expect(answer).toMatchObject({ status: 308, headers: { connection: 'keep-alive' } });
  answer.body.resume();
  await vi.waitFor(() => expect(ended).toHaveBeenCalled(), { timeout: 20_000 });
});

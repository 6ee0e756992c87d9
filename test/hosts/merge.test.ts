import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { LocalHost } from '../../source/hosts/local';
import { merged } from '../support/merge-patch';

const LIST = '/api/v1/namespaces/kube-system/secrets';
const host = new LocalHost();
let server: Server;
let objects: Map<string, unknown>;
let methods: string[];

/** Answers as an apiserver does for Secrets. */
beforeEach(async () => {
  objects = new Map();
  methods = [];
  server = createServer((request, response) => {
    const chunks: Buffer[] = [];
    request.on('data', (chunk: Buffer) => chunks.push(chunk));
    request.on('end', () => {
      const body = JSON.parse(Buffer.concat(chunks).toString()) as { readonly metadata: { name: string } };
      const { url = '', method = '', headers } = request;
      methods.push(`${method} ${headers['content-type'] ?? ''}`);
      const path = method === 'POST' ? `${url}/${body.metadata.name}` : url;
      const known = objects.has(path);
      const status = method === 'POST' ? (known ? 409 : 201) : known ? 200 : 404;
      if (status < 300) objects.set(path, method === 'POST' ? body : merged(objects.get(path), body));
      response.writeHead(status).end('{}');
    });
  });
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve));
});

afterEach(() => server.close());

async function merge(data: object, type: object = { kind: 'Secret' }): Promise<number | undefined> {
  const { port } = server.address() as AddressInfo;
  const body = JSON.stringify({ ...type, metadata: { name: 'one', annotations: { copy: null } }, data });
  const answer = await host.merge({ url: `http://127.0.0.1:${port}${LIST}/one`, body });
  return 'status' in answer ? answer.status : undefined;
}

it('creates an object that is absent, without the fields to delete', async () => {
  expect(await merge({ a: '1' })).toBe(201);
  expect(objects.get(`${LIST}/one`)).toEqual({
    kind: 'Secret',
    metadata: { name: 'one', annotations: {} },
    data: { a: '1' },
  });
  expect(methods).toEqual(['PATCH application/merge-patch+json', 'POST application/json']);
});

it('creates nothing from a patch without a kind', async () => {
  expect(await merge({ a: '1' }, {})).toBe(404);
  expect(objects.size).toBe(0);
});

it('changes only the given keys of an existing object, whoever wrote the others', async () => {
  objects.set(`${LIST}/one`, {
    metadata: { annotations: { copy: 'secret', own: 'x' } },
    data: { a: '1', b: '2' },
  });
  expect(await merge({ a: '3' })).toBe(200);
  expect(objects.get(`${LIST}/one`)).toEqual({
    kind: 'Secret',
    metadata: { name: 'one', annotations: { own: 'x' } },
    data: { a: '3', b: '2' },
  });
});

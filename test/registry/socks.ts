import { once } from 'node:events';
import { connect, createServer } from 'node:net';

/** A SOCKS 5 proxy that requires a login (RFC 1928, 1929). */
export function socksProxy(user: string, password: string) {
  const targets: string[] = [];
  const server = createServer(socket => {
    const receive = async (length: number): Promise<Buffer> => {
      for (;;) {
        const found = socket.read(length) as Buffer | null;
        if (found !== null) return found;
        await once(socket, 'readable');
      }
    };
    const word = async (): Promise<string> => String(await receive((await receive(1))[0] ?? 0));
    const talk = async (): Promise<void> => {
      const [, count = 0] = await receive(2);
      const wanted = (await receive(count)).includes(2);
      socket.write(Buffer.from([5, wanted ? 2 : 255]));
      if (!wanted) return;
      await receive(1);
      const right = (await word()) === user && (await word()) === password;
      socket.write(Buffer.from([1, right ? 0 : 1]));
      if (!right) return;
      const type = (await receive(4))[3];
      const name = type === 1 ? (await receive(4)).join('.') : await word();
      const port = (await receive(2)).readUInt16BE();
      targets.push(`${name}:${port}`);
      const there = connect(port, '127.0.0.1', () => {
        socket.write(Buffer.from([5, 0, 0, 1, 0, 0, 0, 0, 0, 0]));
        there.pipe(socket).pipe(there);
      }).on('error', () => socket.write(Buffer.from([5, 5, 0, 1, 0, 0, 0, 0, 0, 0])));
    };
    talk().catch(() => socket.destroy());
  });
  return { server, targets };
}

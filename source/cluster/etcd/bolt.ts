// Reads one bucket of etcd's database file (go.etcd.io/bbolt, page.go and bucket.go). It needs neither etcd nor a certificate.
import type { HostReader } from '../../engine/host';

const PAGE = 4096;
const HEADER = 16;
const MAGIC = 0xed0cdaed;
const BRANCH = 1;
/** The buckets that are read are small. A page that claims more is damaged. */
const MOST_PAGES = 64;
const DEEPEST = 4;

type Pages = (id: number) => Promise<Buffer>;

/** The values of a bucket; undefined if the file cannot be read as such a database. */
export async function bucketIn(
  host: HostReader,
  file: string,
  name: string,
): Promise<readonly Buffer[] | undefined> {
  const read = async (first: number, count: number): Promise<Buffer> => {
    const script = `dd if="$1" bs=${PAGE} skip=${first} count=${count} 2>/dev/null | base64`;
    return Buffer.from((await host.query({ file: 'sh', args: ['-c', script, 'sh', file] })).stdout, 'base64');
  };
  const pages: Pages = async id => {
    const page = await read(id, 1);
    const overflow = page.readUInt32LE(12);
    return overflow === 0 ? page : read(id, Math.min(1 + overflow, MOST_PAGES));
  };
  try {
    const root = rootIn(await read(0, 2));
    const bucket =
      root === undefined ? undefined : new Map(await entries(await pages(root), pages)).get(name);
    if (bucket === undefined) return undefined;
    // A small bucket has its page in itself.
    const own = Number(bucket.readBigUInt64LE(0));
    return (await entries(own === 0 ? bucket.subarray(16) : await pages(own), pages)).map(
      ([, value]) => value,
    );
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}

/** Of the two meta pages, the one with the later transaction counts. */
function rootIn(start: Buffer): number | undefined {
  const [latest] = [HEADER, PAGE + HEADER]
    .filter(at => start.readUInt32LE(at) === MAGIC && start.readUInt32LE(at + 8) === PAGE)
    .sort((one, other) => Number(start.readBigUInt64LE(other + 48) - start.readBigUInt64LE(one + 48)));
  return latest === undefined ? undefined : Number(start.readBigUInt64LE(latest + 16));
}

async function entries(
  page: Buffer,
  pages: Pages,
  depth = 0,
): Promise<readonly (readonly [string, Buffer])[]> {
  if (depth > DEEPEST) throw new RangeError('the pages form a cycle');
  const found: (readonly [string, Buffer])[] = [];
  for (let index = 0; index < page.readUInt16LE(10); index += 1) {
    const at = HEADER + 16 * index;
    if (page.readUInt16LE(8) === BRANCH) {
      found.push(...(await entries(await pages(Number(page.readBigUInt64LE(at + 8))), pages, depth + 1)));
      continue;
    }
    const key = at + page.readUInt32LE(at + 4);
    const value = key + page.readUInt32LE(at + 8);
    found.push([page.toString('utf8', key, value), page.subarray(value, value + page.readUInt32LE(at + 12))]);
  }
  return found;
}

import type { RegistryClient } from '../../../registry/client';
import type { OfferedImage } from '../../../registry/endpoint';
import { blobsOf, Repository, verified, type Blob } from '../../../registry/content';
import type { ImageReference } from '../../../inputs/images';
import { parseObject, object, text } from '../../../engine/json';
import type { UsedImage } from '../../../registry/needed';
import { Refusal, refusal, type PullProblem } from '../../../registry/refusal';
import type { Registries } from './registries';

/** An image that can be read: from a registry, or from an archive. */
export interface Readable extends Pick<OfferedImage, 'type' | 'text'> {
  /** Reads a blob, starting at the byte offset `from`. */
  read(blob: Blob, from?: number): AsyncIterable<Buffer>;
}

/** An image that can be copied, with its name at the destination. */
export interface Source extends Pick<UsedImage, 'role' | 'image'> {
  readonly content: Readable;
}

/** "present": the registry already had the complete image. "kept": the registry has a different image with this name. */
export type Outcome = 'copied' | 'present' | 'kept';

/** An image of a registry, verified to be there; or why it cannot be read. */
export async function readable(
  reference: ImageReference,
  registries: Registries,
): Promise<Readable | PullProblem> {
  const found = await (await registries.reading(reference)).find(reference);
  if ('whole' in found) return registries.explained(found, reference.registry, 'pull');
  const repository = new Repository(found.endpoint, reference);
  async function* read(blob: Blob, from?: number): AsyncGenerator<Buffer> {
    try {
      yield* repository.read(blob, from);
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      // Without `about`: a push would take it for a problem with its own login.
      const { message, fix, whole } = await registries.explained(error.problem, reference.registry, 'pull');
      throw new Refusal({ message, fix, whole });
    }
  }
  return { type: found.type, text: found.text, read };
}

const TAG_TAKEN =
  'If that image is not needed, delete the tag in the registry, and run the same command again.';

/** Pushes an image to a registry: the missing blobs, then the tag. Does not overwrite a tag that names another image. */
export async function push(
  image: Readable,
  to: ImageReference,
  registries: Registries,
  passed: (bytes: number) => void,
): Promise<Outcome> {
  try {
    return await pushWith(await registries.writing(to), image, to, passed);
  } catch (error) {
    if (!(error instanceof Refusal) || error.problem.about !== 'login') throw error;
    throw new Refusal(await registries.explained(error.problem, to.registry, 'push'));
  }
}

async function pushWith(
  client: RegistryClient,
  image: Readable,
  to: ImageReference,
  passed: (bytes: number) => void,
): Promise<Outcome> {
  const there = await client.find(to);
  const isThere = !('whole' in there);
  if (!isThere && there.whole) throw new Refusal(there);
  // Only the same image is repaired. Another one may be the site's own.
  if (
    !isThere &&
    there.manifest !== undefined &&
    configurationOf(there.manifest) !== configurationOf(image.text)
  ) {
    const reason = `its tag exists already and is not replaced, but that image cannot be used: ${there.message}`;
    throw refusal('image', reason, TAG_TAKEN);
  }
  if (isThere && configurationOf(there.text) !== configurationOf(image.text)) return 'kept';
  // The same image, with layers that were compressed in another way.
  if (isThere && there.text !== image.text) return 'present';
  const repository = new Repository(await client.target(), to);
  let copied = !isThere;
  for (const blob of blobsOf(image.text)) {
    let sent = 0;
    const count = (bytes: number): void => {
      sent += bytes;
      passed(bytes);
    };
    const sends = await repository.store(blob, () => {
      // What an earlier attempt has sent is sent again.
      count(-sent);
      return counted(verified(blob, image.read(blob)), count);
    });
    if (sends) copied = true;
    else passed(blob.size);
  }
  if (copied) await repository.tag(image);
  return copied ? 'copied' : 'present';
}

async function* counted(content: AsyncIterable<Buffer>, passed: (bytes: number) => void) {
  for await (const chunk of content) {
    passed(chunk.length);
    yield chunk;
  }
}

/** What makes an image the same, however its layers are compressed: docker's image ID. */
function configurationOf(manifest: string): string {
  return text(object(parseObject(manifest)?.['config'])['digest']);
}

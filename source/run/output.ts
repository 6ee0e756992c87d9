import { fstatSync, writeFileSync } from 'node:fs';
import { EXIT } from '../engine/exit-codes';
import { fileReason } from '../engine/failure';
import { visible } from '../engine/printable';

type Output = NodeJS.WriteStream & { readonly fd: number };

/** The streams that accept no more output. */
const lost = new Set<Output>();

/** If the reader of the output goes away (| head) or the disk is full, only the output ends, not the installation. */
function lose(stream: Output, error: unknown): void {
  if (lost.has(stream)) return;
  lost.add(stream);
  const { code = '' } = Object(error) as { readonly code?: string };
  if (code === 'EPIPE' || stream === process.stderr) return;
  process.exitCode = EXIT.failed;
  complain(`The output is incomplete: ${fileReason(code)}.\n`);
}

/**
 * Writes, and calls back when that is done.
 * Node's streams write only a part of a text into a file if the disk gets full, and report nothing.
 */
function write(stream: Output, text: string, done: () => void = () => undefined): void {
  try {
    if (!lost.has(stream)) {
      if (!fstatSync(stream.fd).isFile()) {
        stream.write(text, error => {
          if (error) lose(stream, error);
          done();
        });
        return;
      }
      writeFileSync(stream.fd, text);
    }
  } catch (error) {
    lose(stream, error);
  }
  done();
}

/** Calls back when all output is written. */
export function flush(done: () => void): void {
  write(process.stdout, '', () => write(process.stderr, '', done));
}

export function print(text: string): void {
  write(process.stdout, visible(text));
}

export function complain(text: string): void {
  write(process.stderr, visible(text));
}

// Errors are handled where the output is written.
for (const stream of [process.stdout, process.stderr]) stream.on('error', () => undefined);

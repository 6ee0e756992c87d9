import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { script, type Run } from './script';

/** Compiled code that was stored when the bundle was made; V8 itself refuses what another version or other flags made, and then compiles. */
function stored(file: string): Buffer | undefined {
  try {
    return readFileSync(file);
  } catch {
    return undefined;
  }
}

/**
 * The installer has little to compute: a small heap, and no optimizing compiler for a screen that waits.
 * The V8 of the archive's Node reads these flags when it needs them, so they can be set after its start.
 */
const FLAGS = '--optimize-for-size --semi-space-growth-factor=1 --interrupt-budget=10000000';

const program = join(__dirname, 'program.cjs');
const run = script(program, stored(join(__dirname, 'program.cache'))).runInThisContext() as Run;
// Only now: V8 rejects cached code that was compiled with other flags.
setFlagsFromString(FLAGS);
run(exports, require, module, program, __dirname);

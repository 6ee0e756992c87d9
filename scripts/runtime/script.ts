import { readFileSync } from 'node:fs';
import { Script } from 'node:vm';

export type Run = (
  exports: unknown,
  require: NodeRequire,
  module: NodeModule,
  filename: string,
  dirname: string,
) => void;

const PARAMETERS = 'exports,require,module,__filename,__dirname';

/**
 * Wraps a CommonJS module in its function at build time: at run time, V8 would copy the whole text.
 * As a script, the result evaluates to that function. Started by Node, as by doctor's timer, it runs.
 */
export function wrapped(source: string): string {
  return `(run=>typeof require=='function'?run(${PARAMETERS}):run)(function(${PARAMETERS}){${source}\n})`;
}

/** Compiles a file with a wrapped module, both to create its code cache and to use it. */
export function script(file: string, cachedData?: Buffer): Script {
  return new Script(readFileSync(file, 'latin1'), {
    filename: file,
    ...(cachedData === undefined ? {} : { cachedData }),
  });
}

import { join } from 'node:path';
import { build, type Metafile } from 'esbuild';
import { buildTime } from './build-time';
import { root } from './layout';
import { ink, lazyBuiltins } from './plugins';

const BUNDLED_FROM = 'source/cli.tsx';

export interface Compiled {
  /** CommonJS without a first `#!` line. ASCII only, so that it can be read as Latin-1. */
  readonly source: string;
  /** What went into it, for the licences. */
  readonly metafile: Metafile;
}

/**
 * Puts an entry and everything that it imports into one CommonJS file for Node 16.20.2 and newer.
 * CommonJS, because what is imported dynamically is then evaluated only when it is asked for, without a file of its own,
 * and because V8's code cache can be used with it. Names stay whole, so that a stack can be read.
 * Throws if the result is not ASCII.
 */
export async function compile(entry: string = BUNDLED_FROM): Promise<Compiled> {
  const result = await build({
    absWorkingDir: root,
    entryPoints: [join(root, entry)],
    bundle: true,
    write: false,
    metafile: true,
    outfile: 'program.cjs',
    platform: 'node',
    format: 'cjs',
    target: 'node16.20',
    charset: 'ascii',
    jsx: 'automatic',
    define: {
      'process.env.NODE_ENV': '"production"',
      'import.meta.url': 'moduleUrl',
      BUILD_TIME: String(await buildTime()),
    },
    banner: { js: "'use strict';const moduleUrl = require('url').pathToFileURL(__filename).href;" },
    supported: { 'dynamic-import': false },
    minifySyntax: true,
    minifyWhitespace: true,
    legalComments: 'none',
    logLevel: 'warning',
    plugins: [ink, lazyBuiltins],
  });
  const [output] = result.outputFiles;
  if (output === undefined) throw new Error(`${entry} compiled to nothing`);
  // esbuild escapes other characters in strings, but not in regular expressions and tagged templates.
  const other = /[^\0-\x7f].{0,60}/.exec(output.text);
  if (other !== null) {
    throw new Error(
      `${entry} compiles to text that is not ASCII, which the bundle would misread: ${other[0]}\nWrite the character as an escape, or in a plain string.`,
    );
  }
  return { source: withoutHiddenClasses(output.text), metafile: result.metafile };
}

/**
 * esbuild wraps each module in an object whose only key is its path. V8 creates a hidden class for each of those keys,
 * in quadratic time, unless the object has no prototype.
 */
function withoutHiddenClasses(source: string): string {
  return source.replace(/=__(?:esm|commonJS)\(\{(?=")/g, '$&__proto__:null,');
}

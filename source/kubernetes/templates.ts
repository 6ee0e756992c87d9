import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { packageRoot } from '../package-root';

/** Returns a file below templates/ unchanged: for scripts that contain {{…}} themselves. */
export function templateText(file: string): string {
  return readFileSync(join(packageRoot, 'templates', file), 'utf8');
}

/** Fills the {{placeholders}} of a file below templates/. A placeholder without a value, or a value without a placeholder, is a bug and throws. */
export function fillTemplate(file: string, values: Readonly<Record<string, string>>): string {
  const template = templateText(file);
  const unused = new Set(Object.keys(values));
  const text = template.replace(/\{\{([^{}]+)\}\}/g, (_, name: string) => {
    const value = values[name];
    if (value === undefined) throw new Error(`templates/${file}: there is no value for {{${name}}}`);
    unused.delete(name);
    return value;
  });
  if (unused.size > 0) throw new Error(`templates/${file} has no {{${[...unused].join('}}, {{')}}}`);
  return text;
}

import type { CommandDefinition } from '../command';
import { IMAGES, SSH } from '../flags';

const COPIES = ['Closed sites', 'check the images, or copy them to your registry'] as const;
const BUNDLES = ['Closed sites', 'carry images, packages and this program in one file'] as const;

/** The commands about what a site installs from: versions, images, and bundles of both. */
export const SUPPLIES: Readonly<Record<string, CommandDefinition>> = {
  versions: {
    summary: 'list the versions of Kubernetes that your yum repository and registry have, newest first',
    overview: ['Install', 'list the versions of Kubernetes that your site has'],
    usage: '[flags]',
    manner: 'prints',
    flags: IMAGES,
    run: async (args, context) => (await import('./versions')).versions(args, context),
  },
  'images list': {
    summary: 'list every image that an installation with these settings uses',
    overview: COPIES,
    usage: '[flags]',
    manner: 'prints',
    flags: IMAGES,
    run: async (args, context) => (await import('./images')).list(args, context),
  },
  'images verify': {
    summary: 'check that this host, or with --ssh every master, can pull each of them; shows their digests',
    overview: COPIES,
    usage: '[flags]',
    manner: 'prints',
    flags: [...IMAGES, ...SSH],
    run: async (args, context) => (await import('./images/verify')).verify(args, context),
  },
  'images mirror': {
    summary: 'copy them to your registry, from the public ones or from another one',
    overview: COPIES,
    usage: '[flags]',
    manner: 'prints',
    flags: [...IMAGES, 'from', 'to'],
    run: async (args, context) => (await import('./images')).copy(args, context),
  },
  'images save': {
    summary: 'copy them to one file, for a site without Internet access',
    overview: COPIES,
    usage: 'FILE',
    manner: 'prints',
    flags: [...IMAGES, 'from'],
    operands: { least: 1, most: 1, what: 'the file to write' },
    run: async (args, context) => (await import('./images')).save(args, context),
  },
  'images load': {
    summary: 'copy them from that file to your registry',
    overview: COPIES,
    usage: 'FILE',
    manner: 'prints',
    flags: [...IMAGES, 'to'],
    operands: { least: 1, most: 1, what: 'the file that images save has written' },
    reads: true,
    run: async (args, context) => (await import('./images')).load(args, context),
  },
  'rpms build': {
    summary: 'build the Kubernetes packages from its official binaries, for a yum repository that lacks them',
    overview: ['Closed sites', 'build the Kubernetes packages from its binaries'],
    usage: 'BINARIES REPOSITORY',
    manner: 'prints',
    flags: ['output', 'kube-version'],
    operands: { least: 2, most: 2, what: 'the directory with the binaries, and the one to write to' },
    reads: true,
    writes: true,
    run: async (args, context) => (await import('./rpms')).build(args, context),
  },
  'bundle create': {
    summary:
      'write one file with all that a site without Internet access needs: images, packages, this program',
    overview: BUNDLES,
    usage: 'FILE',
    manner: 'prints',
    flags: [...IMAGES.filter(name => name !== 'docker-registry'), 'from', 'binaries', 'sign'],
    operands: { least: 1, most: 1, what: 'the file to write' },
    writes: true,
    run: async (args, context) => (await import('./bundle/create')).create(args, context),
  },
  'bundle inspect': {
    summary: 'list what a bundle contains',
    overview: BUNDLES,
    usage: 'FILE',
    manner: 'prints',
    flags: ['output'],
    operands: { least: 1, most: 1, what: 'the bundle' },
    reads: true,
    run: async (args, context) => (await import('./bundle')).inspect(args, context),
  },
  'bundle verify': {
    summary: 'compare every file in a bundle with its digest, and its signature with a key',
    overview: BUNDLES,
    usage: 'FILE',
    manner: 'prints',
    flags: ['output', 'key'],
    operands: { least: 1, most: 1, what: 'the bundle' },
    reads: true,
    run: async (args, context) => (await import('./bundle')).verify(args, context),
  },
  'bundle unpack': {
    summary: 'unpack a bundle on this host, which then needs neither a registry nor a yum repository',
    overview: BUNDLES,
    usage: 'FILE',
    manner: 'prints',
    flags: ['yes', 'output', 'plan'],
    operands: { least: 1, most: 1, what: 'the bundle' },
    reads: true,
    hosts: 'this one',
    recipe: async () => (await import('./bundle/unpack')).unpackRecipe,
    run: async (args, context, table) => {
      const words = [(await import('./images')).fileIn(args, context)];
      return table.start({ ...args, words }, context);
    },
  },
  'bundle serve': {
    summary: 'internal: the registry of an unpacked bundle, which systemd starts',
    hidden: true,
    manner: 'prints',
    flags: [],
    run: async (args, context) => (await import('./bundle/serve')).serve(args, context),
  },
};

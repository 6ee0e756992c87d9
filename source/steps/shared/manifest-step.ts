import type { FailureReport } from '../../engine/failure';
import { type Desired, difference } from '../../changes/desired';
import { apiAccess } from '../../cluster/access';
import { isMet } from '../../engine/condition';
import { type Change, type Condition, type Content, type Template, write } from '../../engine/change';
import type { HostReader } from '../../engine/host';
import { step, type Step } from '../../engine/step';
import { APISERVER_MANIFEST, MANIFESTS } from '../../hosts/paths';
import type { Master } from '../../inputs/master';
import { runKubectl, WHILE_UNANSWERED } from '../../kubernetes/api/api';
import {
  marked,
  mergePatch,
  observeObjects,
  pathOf,
  withoutAppliedCopy,
  type KubeObject,
} from '../../kubernetes/api/objects';
import { toYaml } from '../../formats/yaml';

const APPLY_TIMEOUT_MS = 5 * 60_000;

interface ManifestStep {
  readonly id: string;
  readonly title: string;
  readonly objects: readonly KubeObject[];
  /** Returns the objects with the values that must be kept from the running cluster. */
  readonly keeping?: (host: HostReader, objects: readonly KubeObject[]) => Promise<readonly KubeObject[]>;
  /** The condition to wait for after it is applied. */
  readonly ready?: { readonly condition: Condition; readonly timeoutMs: number };
  readonly diagnose?: (host: HostReader, failure: FailureReport) => Promise<FailureReport>;
}

/** A step that stores a manifest on the host, applies it if the cluster differs from it, and waits for the result. */
export function manifestStep(definition: ManifestStep, master: Master): Step {
  const { id, title, ready, diagnose, keeping } = definition;
  const all = definition.objects.map(marked);
  return step({
    id,
    title,
    probe: async host => {
      const objects = keeping === undefined ? all : await keeping(host, all);
      const [file, live] = await Promise.all([
        difference(host, [manifestFile(id, toYaml(...objects))]),
        observeObjects(host, apiAccess(master), objects),
      ]);
      // Before there is a cluster, kubectl has no API.
      const isReady = ready === undefined || ('differing' in live && (await isMet(host, ready.condition)));
      const isNew = 'absent' in live ? live.absent : (await host.stat(APISERVER_MANIFEST)) === undefined;
      return { file, objects: live, ready: isReady, isNew };
    },
    plan: observed => {
      const applied = 'differing' in observed.objects && observed.objects.differing.length === 0;
      return [
        ...observed.file,
        ...(applied ? [] : [observed.isNew ? create(id, '--save-config') : apply(id)]),
        ...(ready === undefined || (applied && observed.ready) ? [] : [{ kind: 'await', ...ready } as const]),
      ];
    },
    ...(diagnose === undefined ? {} : { diagnose }),
  });
}

/** The file with the manifest, which is applied from there; mode 0600, because some contain keys. */
export function manifestFile(name: string, content: Content): Extract<Desired, { kind: 'write' }> {
  return write(`${MANIFESTS}/${name}.yaml`, content, 0o600);
}

/** Applies the stored manifest with this name. */
export function apply(name: string): Change {
  const words = ['apply', '--filename', `${MANIFESTS}/${name}.yaml`];
  return runKubectl(`kubectl apply ${name}`, words, { timeoutMs: APPLY_TIMEOUT_MS });
}

/**
 * Creates the objects of the stored manifest, if they do not exist yet. `apply` would download and parse the schema of the
 * whole API (kubectl/pkg/cmd/apply/apply.go, Complete), which takes seconds on a busy host.
 * With --save-config, a later `apply` removes the fields that its manifest no longer has.
 */
export function create(name: string, ...flags: readonly string[]): Change {
  const words = ['create', '--validate=false', ...flags, '--filename', `${MANIFESTS}/${name}.yaml`];
  return runKubectl(`kubectl create ${name}`, words, {
    timeoutMs: APPLY_TIMEOUT_MS,
    // kubectl reports each object: one that exists must not hide another that has failed.
    already: `^(?![^]*(?:Error from server(?! \\(AlreadyExists)|no matches for|${WHILE_UNANSWERED.while}))[^]*AlreadyExists`,
  });
}

/**
 * Merges a Secret into the one in the cluster, or creates it. Only the keys of `object` change, so that several writers do not
 * revert each other. `object` has placeholders for `files`. Not by `kubectl apply`: it copies the values into an annotation, which is deleted here.
 */
export function storeSecret(
  title: string,
  here: Master,
  object: KubeObject,
  files: Template['files'] = {},
): Change {
  const template = JSON.stringify(withoutAppliedCopy(object));
  return mergePatch(title, apiAccess(here), pathOf(object), { template, files });
}

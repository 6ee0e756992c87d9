// PodDisruptionBudgets with which a drain cannot finish (pkg/registry/core/pod/storage/eviction.go, pkg/controller/disruption).
import { caution, notChecked, type Findings } from '../../engine/check';
import type { HostReader } from '../../engine/host';
import {
  askApi,
  askList,
  LONG_LIST,
  type ApiAccess,
  type Metadata,
  type Pod,
} from '../../kubernetes/api/api';
import { namespacedName, type Requirement } from './classify';
import { naming } from './losses';

interface Budget {
  readonly metadata: Metadata;
  readonly spec?: {
    readonly minAvailable?: number | string;
    readonly maxUnavailable?: number | string;
    readonly selector?: {
      readonly matchLabels?: Readonly<Record<string, string>>;
      readonly matchExpressions?: readonly Requirement[];
    };
  };
  readonly status?: { readonly expectedPods?: number };
}

export interface Budgets {
  readonly items: readonly Budget[];
  /** Why they are not known. */
  readonly cause: string | undefined;
}

/** policy/v1 comes first: a request for v1beta1 would count as the use of a deprecated version. */
export async function readBudgets(host: HostReader, access: ApiAccess): Promise<Budgets> {
  const list = (version: string): Promise<Budgets> =>
    askList<Budget>(host, access, `/apis/policy/${version}/poddisruptionbudgets`, LONG_LIST);
  if ((await askApi(host, access, '/apis/policy/v1')).kind !== 'absent') return list('v1');
  const { items, cause } = await list('v1beta1');
  // In v1beta1, an empty selector selects no pod. In v1, it selects all.
  return { items: items.filter(budget => requirementsOf(budget).length > 0), cause };
}

/** It is no refusal: some operators use such a budget, and move their pods themselves when a node is cordoned. */
export function blockingBudgets({ items, cause }: Budgets, evicted: readonly Pod[]): Findings {
  const fix =
    'Add replicas, or change the budgets for the time of the drain: see `kubectl get poddisruptionbudgets --all-namespaces`. Otherwise, the run stops at that drain after ten minutes.';
  if (cause !== undefined) return notChecked('whether PodDisruptionBudgets allow the drains', cause, fix);
  // A pod that is Pending is evicted regardless of budgets.
  const covered = evicted
    .filter(({ status }) => status?.phase !== 'Pending')
    .map(pod => ({ pod, budgets: items.filter(budget => selects(budget, pod)) }));
  const closed = [...new Set(covered.flatMap(({ budgets }) => budgets))].filter(allowsNone);
  const shared = covered.filter(({ budgets }) => budgets.length > 1);
  return [
    naming(closed.map(namespacedName), names =>
      caution(
        `these PodDisruptionBudgets allow no eviction, even if all their pods are ready: ${names}`,
        fix,
      ),
    ),
    naming(
      shared.map(({ pod, budgets }) => `${namespacedName(pod)} (${budgets.map(namespacedName).join(', ')})`),
      names => caution(`the API evicts no pod that has several PodDisruptionBudgets: ${names}`, fix),
    ),
  ];
}

function allowsNone({ spec: { minAvailable, maxUnavailable } = {}, status }: Budget): boolean {
  // The budget selects a pod, even if its status does not count it yet.
  const pods = Math.max(status?.expectedPods ?? 1, 1);
  const of = (amount: number | string): number =>
    typeof amount === 'number' ? amount : Math.ceil((parseInt(amount, 10) * pods) / 100);
  return maxUnavailable === undefined ? of(minAvailable ?? 0) >= pods : of(maxUnavailable) === 0;
}

function requirementsOf({ spec }: Budget): readonly Requirement[] {
  const { matchLabels = {}, matchExpressions = [] } = spec?.selector ?? {};
  return [
    ...Object.entries(matchLabels).map(([key, value]) => ({ key, values: [value] })),
    ...matchExpressions,
  ];
}

function selects(budget: Budget, { metadata: { namespace, labels = {} } }: Pod): boolean {
  if (budget.metadata.namespace !== namespace || budget.spec?.selector === undefined) return false;
  return requirementsOf(budget).every(({ key, operator = 'In', values }) => {
    const value = labels[key];
    const has = value !== undefined && (values?.includes(value) ?? true);
    return ['In', 'Exists'].includes(operator) === has;
  });
}

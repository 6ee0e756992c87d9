import { apiAccess } from '../../../cluster/access';
import { orHealthy, problem, type Found } from '../../../diagnosis/health/findings';
import { shell } from '../../../engine/shell';
import { askApi, items } from '../../../kubernetes/api/api';
import { examination } from '../examination';

interface ApiService {
  readonly metadata: { readonly name: string };
  /** The apiserver's own groups have no service. */
  readonly spec?: { readonly service?: { readonly namespace: string; readonly name: string } | null };
  readonly status?: {
    readonly conditions?: readonly {
      readonly type: string;
      readonly status: string;
      readonly message?: string;
    }[];
  };
}

/** While an aggregated API does not answer, discovery fails, and no namespace can be deleted (kubernetes#60807). */
export const apiServices = examination<readonly ApiService[]>({
  id: 'api-services',
  title: 'API services',
  read: async (host, { record }) =>
    items(await askApi(host, apiAccess(record.here), '/apis/apiregistration.k8s.io/v1/apiservices')) as
      readonly ApiService[] | undefined,
  judge: all => orHealthy(all.map(unavailable), 'all aggregated APIs are available'),
});

function unavailable({ metadata: { name }, spec, status }: ApiService): readonly Found[] {
  const available = status?.conditions?.find(({ type }) => type === 'Available');
  const service = spec?.service ?? undefined;
  if (service === undefined || available?.status === 'True') return [];
  const look = shell`kubectl --namespace ${service.namespace} describe service ${service.name}`;
  return [
    problem(
      'apiservice-unavailable',
      `The APIService ${name} is not available: ${available?.message ?? 'it reports no cause'}. Deleted namespaces stay Terminating, and clients such as helm may fail.`,
      `Start the pods behind its service: \`${look}\`. If that add-on was removed: \`${shell`kubectl delete apiservice ${name}`}\``,
    ),
  ];
}

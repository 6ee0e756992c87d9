import { parseObject } from '../engine/json';
import type { ImageReference } from '../inputs/images';
import type { Login } from '../runtime/user-logins';
import { answerReason, isPage, PROJECT, refusal, errorText, Refusal, type Answer } from './refusal';
import { refusesLogin, type Challenge } from './token';

/** The answer to the first request to a registry. */
export interface Ping {
  readonly answer: Answer;
  /** The final URL, after redirects. */
  readonly url: URL;
  readonly challenges: readonly Challenge[];
}

const AT_ROOT =
  'docker only uses a registry at /v2/ directly below its host name. If it is below a path there, as with Nexus, set the port or name that it has for docker.';

/** Why a registry does not return an image's manifest. */
export function refusedImage(
  answer: Answer,
  ping: Ping,
  { registry, path }: ImageReference,
  login: Login | undefined,
): Refusal {
  const { status } = answer;
  if (/^ \((?:.*invalid repository name|project \S+ not found)/.test(errorText(answer)))
    return refusal('image', `the registry answers ${status}${errorText(answer)}`, PROJECT);
  if (status === 404) {
    if (isRegistry(ping.answer) || parseObject(answer.body)?.['errors'] !== undefined) {
      // The path of its web pages, which image names do not have.
      const fix = path.startsWith('artifactory/')
        ? `Set DOCKER_REGISTRY without /artifactory: ${ping.url.host}${path.replace(/^artifactory|\/[^/]*$/g, '')}.`
        : undefined;
      return refusal('image', 'is not in the registry', fix);
    }
    return ping.answer.status === 404
      ? refusal('registry', 'it is not a docker registry: /v2/ does not exist', AT_ROOT)
      : refusal(
          'registry',
          `it is not a docker registry: it answers ${ping.answer.status} to /v2/, with another page`,
        );
  }
  if (status === 401) return unauthorized(answer, ping, login);
  if (status === 403 && registry === 'registry.k8s.io') {
    return refusal(
      'registry',
      'it answers 403: it has no logins, so it or a proxy refuses the address of this host',
      'Reach it from another address, through a proxy. Or set DOCKER_REGISTRY to a registry of your own, and fill that from another machine: `kube-el7-install images mirror`',
    );
  }
  if (status === 403 && isPage(answer)) {
    const reason = 'answers 403 with a web page, as a firewall or a proxy in front of it does';
    return refusal(
      'registry',
      `it ${reason}`,
      'Configure the firewall or proxy to let this host pull from the registry.',
    );
  }
  if (status === 403) {
    const who = login === undefined ? 'it requires a login' : 'this login has no permission to pull it';
    return refusal('access', `the registry answers 403${errorText(answer)}: ${who}`);
  }
  // Harbor's answer if its project's policy does not allow to pull an image.
  if (status === 412) {
    const fix = "Change the policy of the registry's project, or push an image that it allows.";
    const reason = `the registry answers 412${errorText(answer)}`;
    return new Refusal({ message: reason, fix, whole: false, manifest: '' });
  }
  const reason = answerReason(answer);
  if (reason !== undefined) return refusal('registry', reason);
  return refusal('image', `the registry answers ${status}${errorText(answer)}`);
}

function unauthorized(
  answer: Answer,
  { answer: { status }, challenges }: Ping,
  login: Login | undefined,
): Refusal {
  const schemes = challenges.map(({ scheme }) => scheme);
  if (schemes.includes('basic') && login !== undefined) return refusesLogin(login);
  if (schemes.includes('bearer')) {
    const who = login === undefined ? 'it requires a login' : 'this login has no permission to pull it';
    return refusal('access', `it answers 401${errorText(answer)}: there is no such image, or ${who}`);
  }
  if (schemes.length > 0 && !schemes.includes('basic')) {
    // A Windows proxy in front of the registry does this, for example.
    return refusal(
      'registry',
      `it requires a login by ${schemes.join(' or ')}, which docker does not support`,
      'Let the registry, or the proxy in front of it, accept logins by Basic or Bearer at /v2/.',
    );
  }
  return status === 401
    ? refusal('registry', 'it answers 401, but does not say how to log in')
    : refusal('access', 'it answers 401, but requests no login at /v2/, so docker sends none');
}

/** A registry sends its own header, requests a login, or returns an empty body. */
function isRegistry({ status, headers, body }: Answer): boolean {
  const empty = body.trim() === '' || parseObject(body) !== undefined;
  return (
    status === 401 || headers['docker-distribution-api-version'] !== undefined || (status < 300 && empty)
  );
}

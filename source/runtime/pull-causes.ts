import type { Cause } from './runtime';

/** Distinguishes a registry's certificate errors from those of other programs: by its API path, its token service, or a keyword. */
const REGISTRY = String.raw`(?:\/v\d\/|[?&]service=|registry|pull|manifest).*`;

/** The errors of docker and containerd if they cannot pull an image, and their meaning. */
export const pullCauses = (runtime: string): readonly Cause[] => [
  {
    pattern: new RegExp(`${REGISTRY}x509: certificate signed by unknown authority`, 'i'),
    message: `An image cannot be pulled: the registry's certificate is signed by a CA that ${runtime} does not know.`,
    fix: "Set DOCKER_REGISTRY_CA in the variables file to the PEM file with the registry's CA, and run again.",
  },
  {
    pattern: new RegExp(`${REGISTRY}x509: `, 'i'),
    message: `An image cannot be pulled: ${runtime} refuses the registry's certificate.`,
    fix: "See the message: replace the certificate, or correct this host's clock, and run again.",
  },
  {
    // Docker's errors for OCI images before 19.03, and for images of other platforms.
    pattern:
      /missing signature key|no match(?:ing manifest)? for|no supported platform found|cannot be used on this platform|mediaType in manifest|unsupported manifest format|schema 1 support is disabled/,
    message: `An image is in the registry, but in a format that this ${runtime} cannot pull, or for other platforms.`,
    fix: 'Push it for linux/amd64; docker before 19.03 pulls no OCI images: skopeo copy --format v2s2 converts them. Then run again.',
  },
  {
    // moby#41759
    pattern: /archive\/tar: invalid tar header/,
    message: `An image has layers that this ${runtime} cannot unpack: they are damaged, or compressed with zstd, which docker before 23.0 does not know.`,
    fix: 'Push it again with layers in gzip: skopeo copy --format v2s2 --dest-compress-format gzip. Then run again.',
  },
  {
    // As after an interrupted replication, or a cleanup.
    pattern: /\b(?:unknown blob|blob unknown)\b|content at \S+\/blobs\/\S+ not found/,
    message: "An image's manifest is in the registry, but not all of its layers.",
    fix: 'Push the image to the registry again, and run again.',
  },
  {
    pattern:
      /certs\.d\/\S+: no such file|missing (?:key|client certificate) \S+ for |\/v\d\/\S* remote error: tls: (?:bad certificate|certificate required)/,
    message: `An image cannot be pulled: ${runtime} lacks a certificate for the registry.`,
    fix: `Check \`ls -lL /etc/${runtime}/certs.d/*\` for links to missing files. A registry that requires a client certificate needs client.cert and client.key there. Then run again.`,
  },
  {
    // docker/distribution registry/client/repository.go, descriptorFromResponse: docker from 20.10 on.
    pattern: /missing or empty Content-(?:Type|Length) header/,
    message: `An image cannot be pulled: the registry does not report its type or length, which ${runtime} requires.`,
    fix: 'Check the proxy in front of the registry: it must not compress or replace answers. Satellite and Katello releases before 2022 need an update. Then run again.',
  },
  {
    pattern: /toomanyrequests|429 (?:Too Many Requests|trying to pull)/,
    message: 'An image cannot be pulled: the registry answered "too many requests".',
    fix: 'Wait until its rate limit allows more requests, or set DOCKER_REGISTRY_USER, and run again.',
  },
  {
    // Go names only the status with which a proxy refuses to connect: 'Get "https://r/v2/": Forbidden'.
    pattern:
      /proxyconnect tcp|Proxy Authentication Required|\/v\d\/(?:_ping)?"?: (?:Forbidden|Service Unavailable|Bad Gateway|Gateway Time-?out)\b/i,
    message: `An image cannot be pulled: ${runtime}'s proxy does not answer, or refuses the connection.`,
    fix: `Check HTTP_PROXY and HTTPS_PROXY in ${runtime}'s environment (systemctl cat ${runtime}). A registry that needs no proxy belongs in NO_PROXY there. Restart ${runtime}, and run again.`,
  },
  {
    // The Go of docker 1.13 to 18.09 has no TLS 1.3.
    pattern: /\/v\d\/\S*: (?:remote error: )?tls: (?:handshake failure|protocol version|server selected)/,
    message: `An image cannot be pulled: ${runtime} and the registry have no TLS version or cipher in common.`,
    fix: `Let the registry, or the proxy in front of it, accept TLS 1.2, or update ${runtime}, and run again.`,
  },
  {
    // Harbor's messages.
    pattern: /cannot be pulled due to configured policy|image is not signed|PROJECTPOLICYVIOLATION/i,
    message:
      'An image is in the registry, but its policy does not allow pulling it (vulnerabilities, or no signature).',
    fix: "Change the policy of the registry's project, or push another image, and run again.",
  },
  {
    // EL7's docker with --signature-verification, which is on unless OPTIONS turns it off.
    pattern: /is rejected by policy|signature was required, but no signature|\/etc\/containers\/policy\.json/,
    message: `An image is in the registry, but ${runtime} does not allow it without a signature.`,
    fix: `Add --signature-verification=false to OPTIONS in /etc/sysconfig/docker, or allow the registry in /etc/containers/policy.json. Restart ${runtime}, and run again.`,
  },
  {
    pattern:
      /received unexpected HTTP status: 5\d\d|Status 5\d\d trying to pull|(?:unexpected status|with status code) .*: 5\d\d/,
    message: 'An image cannot be pulled: the registry answers with an internal error.',
    fix: "See the registry's log, and run again.",
  },
  {
    pattern: /Id or size of image .* is not set/,
    message: 'docker is too new for this kubelet, which starts no container with it.',
    fix: 'Use docker before 25 (yum downgrade docker-ce-24.0.9 docker-ce-cli-24.0.9), and run again.',
  },
  {
    pattern: new RegExp(
      `server gave HTTP response to HTTPS client|${REGISTRY}first record does not look like a TLS handshake`,
    ),
    message: `An image cannot be pulled: the registry uses plain HTTP, but ${runtime} expects HTTPS.`,
    fix: 'Set DOCKER_REGISTRY_PLAIN_HTTP=yes if that is intended, and run again.',
  },
  {
    pattern:
      /no basic auth credentials|(?<!connection is )unauthorized: |(?<!permission )denied: (?:requested|access|your|permission|user is not|unauthenticated)|unknown: (?:authentication is required|the client does not have permission)|40(?:1 Unauthorized|3 Forbidden|3 trying to pull)/i,
    message: 'An image cannot be pulled: the registry requires a login, or refuses the configured one.',
    fix: 'Check DOCKER_REGISTRY_USER and DOCKER_REGISTRY_PASSWORD_FILE, and run again.',
  },
  {
    pattern:
      /manifest (for \S+ )?(unknown|not found)|(?:manifest|name|blob) unknown|unknown blob|: not found: does not exist|(image|repository|artifact) \S+ not found|pull access denied for|repository does not exist|failed to resolve reference .*: not found/,
    message: 'An image is not in the registry.',
    fix: 'Push the image to the registry, or set the right one in the variables file, and run again.',
  },
];

import { expect, it } from 'vitest';
import { WHILE_UNANSWERED } from '../../../source/kubernetes/api/api';

it.each([
  // Both are from an overloaded cluster of 1.21.2.
  ['error: the server doesn\'t have a resource type "lease"', true],
  ['Unable to connect to the server: net/http: TLS handshake timeout', true],
  [
    'error validating data: failed to download openapi: Get "https://vip:6443/openapi/v2": dial tcp: connect: connection refused',
    true,
  ],
  ['error validating data: failed to download openapi: x509: certificate has expired', false],
  // A load balancer still forwards to a stopped apiserver, or has no healthy one.
  ['error: error when creating "STDIN": Post https://lb:6443/api/v1/secrets: EOF', true],
  ['error when replacing "a": Put "https://lb:6443/a": dial tcp: connect: connection refused', true],
  ['from server for: "a": Get "https://lb:6443/a": net/http: TLS handshake timeout', true],
  ['error when deleting "a": Delete "https://lb:6443/a": http2: server sent GOAWAY and closed', true],
  ['error: error sending request: Post "https://lb:6443/exec?command=sh": EOF', true],
  ['unable to recognize "a": an error on the server ("") has prevented the request from succeeding', true],
  ['error when creating "a": Post "https://lb:6443/a": x509: certificate has expired', false],
  ['error: error parsing a: EOF', false],
  ['Error from server (NotFound): nodes "master4" not found', false],
])('kubectl is run again after "%s": %s', (message, again) => {
  expect(new RegExp(WHILE_UNANSWERED.while).test(message)).toBe(again);
});

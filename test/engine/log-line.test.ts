import { expect, it } from 'vitest';
import { logMessage } from '../../source/engine/log-line';

it.each([
  ['E1123 06:41:51.937984    1031 pod_workers.go:191] Error syncing pod 1: x', 'Error syncing pod 1: x'],
  [
    'E0913 17:30:09.620375   18094 pod_workers.go:190] "Error syncing pod, skipping" err="failed to \\"Start\\" it" pod="kube-system/etcd-m1" podUID=1',
    'Error syncing pod, skipping: failed to "Start" it (kube-system/etcd-m1)',
  ],
  ['time="2024-05-01" level=error msg="No such \\"x\\"" error=gone module=api', 'No such "x": gone'],
  ['{"level":"warn"}', '{"level":"warn"}'],
  [
    'E0323 11:33:17.135513    3118 kuberuntime_manager.go:864] container &Container{Name:etcd,Image:r/etcd:9,Env:[]EnvVar{EnvVar{Name:A,Value:b,},},} start failed in pod etcd-m1: ErrImagePull: x',
    'container etcd start failed in pod etcd-m1: ErrImagePull: x',
  ],
  [
    `E0913 17:30:09.620375   18094 event.go:273] Unable to write event: '&v1.Event{ObjectMeta:v1.ObjectMeta{Name:"m1.16a"}}': 'EOF'`,
    "Unable to write event: 'm1.16a': 'EOF'",
  ],
  [
    'E0913 17:30:09.620375   18094 a.go:1] "Kill container failed" err="x" pod="a/b" containerID={Type:docker ID:c}',
    'Kill container failed: x (a/b)',
  ],
  [
    '{"ts":1643034060386.4,"caller":"app/server.go:1","msg":"Failed to run kubelet","err":"no \\"x\\""}',
    'Failed to run kubelet: no "x"',
  ],
])('a log line is reduced to its message, without time and source: %s', (line, expected) => {
  expect(logMessage(line)).toBe(expected);
});

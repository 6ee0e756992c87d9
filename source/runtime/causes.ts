import { pullCauses } from './pull-causes';
import type { Cause } from './runtime';
import { inlineShell } from '../engine/shell';

/** The errors of docker and containerd, and their meaning; `root` is the directory with its images. */
export const causesOf = (runtime: string, root: string): readonly Cause[] => [
  ...pullCauses(runtime),
  {
    // docker-ce from 18.09 on uses the containerd of the host.
    pattern: /failed to dial "\S*containerd\.sock|timeout waiting for containerd to start/,
    message: 'docker does not start, because containerd does not answer.',
    fix: 'See `systemctl status containerd` and `journalctl -u containerd`, start it, and run again.',
  },
  {
    pattern:
      /Cannot connect to the Docker daemon|(?:docker|containerd)\.sock: connect: (?:no such file|connection refused)/,
    message: `${runtime} does not run, or does not answer.`,
    fix: `See \`systemctl status ${runtime}\` and \`journalctl -u ${runtime}\`, start it, and run again.`,
  },
  {
    // The default of containerd, and that of a kubelet without the flag (kubernetes#90326).
    pattern: /(?:get sandbox|failed pulling) image "(?:k8s\.gcr\.io|registry\.k8s\.io)\/pause/,
    message: 'No pod starts, because the pause image is configured to be pulled from the Internet.',
    fix: 'Name the one in your registry: with containerd as sandbox_image in /etc/containerd/config.toml, with docker as --pod-infra-container-image in /etc/sysconfig/kubelet. Restart that program, and run again.',
  },
  {
    // With MountFlags=slave, as in older units of docker (moby#22806, #31490).
    pattern: /is not a shared (?:or slave )?mount/,
    message: `No container with mounts of the host starts, because ${runtime} runs in a separate mount namespace.`,
    fix: `Remove MountFlags from its unit (systemctl cat ${runtime}), run \`mount --make-rshared /\`, restart ${runtime}, and run again.`,
  },
  {
    pattern: /ip_unprivileged_port_start: no such file/,
    message: "No pod starts, because EL7's kernel does not have the setting ip_unprivileged_port_start.",
    fix: 'Remove it from the pod, or enable_unprivileged_ports from /etc/containerd/config.toml, restart containerd, and run again.',
  },
  {
    // runc from 1.1 on names the program instead: "exec /coredns: operation not permitted".
    pattern: /exec (?:user process caused:? "?|\/\S+: )operation not permitted/,
    message: `Containers that forbid privilege escalation, such as CoreDNS, do not start, because ${runtime} labels containers for SELinux.`,
    fix: `Remove --selinux-enabled from /etc/sysconfig/docker, or selinux-enabled from /etc/docker/daemon.json, restart ${runtime}, and run again.`,
  },
  {
    // CoreDNS from 1.11 on does not run as root; docker before 23.0.7 then drops its permission for port 53 (moby#45491).
    pattern: /listen (?:tcp|udp) :53: bind: permission denied/i,
    message: `CoreDNS does not start, because this ${runtime} does not let it listen at port 53.`,
    fix: 'Set COREDNS_IMAGE to CoreDNS 1.10.1 or earlier, or update docker to 23.0.7 or later, and run again.',
  },
  {
    // After a contradiction in its configuration, containerd runs on without the plugin (containerd#5306).
    pattern:
      /unknown service runtime\.v1|CRI v1 runtime API is not implemented|invalid (?:plugin|cri image) config|failed to load TOML/,
    message:
      'The kubelet cannot use containerd: its CRI plugin is disabled or does not start, or containerd is older than 1.6.',
    fix: 'Check /etc/containerd/config.toml for disabled_plugins, and for what the last line names; then `containerd --version` and `journalctl -u containerd`. Then run again.',
  },
  {
    // rancher#8984
    pattern: /volume store metadata database: invalid database/,
    message: 'docker does not start, because its list of volumes is damaged.',
    fix: `Move ${root}/volumes/metadata.db elsewhere, and run again. docker finds its local volumes without it.`,
  },
  {
    // moby#42099, containerd#3347, #9929, containerd/cri#1014
    pattern:
      /^(?:docker|containerd): panic: .*(?:[Pp]age|freelist)|failed to recover state: failed to reserve/,
    message: `${runtime} does not start, because one of its own databases is damaged, as after a power cut.`,
    fix: `Stop the kubelet and ${runtime}, move the content of ${root} elsewhere, and reboot. That includes its images, containers and volumes, but not etcd's data. If it uses an LVM thin pool, create that again, too. Then run again.`,
  },
  {
    // containerd#4604
    pattern: /failed to reserve (?:sandbox|container) name/,
    message:
      'A pod does not start, because containerd is still busy with an earlier attempt, as on a slow disk.',
    fix: 'Wait some minutes. If that does not help, run `systemctl restart containerd`. Then run again.',
  },
  {
    pattern: /Thin Pool has \d+ free (?:meta)?data blocks/i,
    message: `${runtime}'s thin pool is full: no image can be unpacked, and no container created.`,
    fix: 'Remove images and containers that are not needed, or enlarge its logical volume (`lvs`, `lvextend`), and run again.',
  },
  {
    // A proxy, or a gateway, answered in the registry's place: with a web page, or "404 page not found".
    pattern: /error parsing HTTP \d+ response body/,
    message: 'An image cannot be pulled: the answer did not come from a registry.',
    fix: `The last line shows a part of it. If it is a proxy's, add the registry to NO_PROXY in ${runtime}'s environment (systemctl cat ${runtime}), restart ${runtime}, and run again.`,
  },
  {
    pattern:
      /(?:filesystem layer|image|image config) verification failed for digest|unexpected commit digest|failed size validation/,
    message: 'An image arrives damaged: its content does not have the digest that its manifest names.',
    fix: "Push the image to the registry again. If that does not help, check the registry's storage, and the proxy in front of it.",
  },
  {
    // runc from 1.0-rc8 on, with SELinux (moby#39109, containerd#3862).
    pattern: /\/proc\/self\/attr\/keycreate: permission denied/,
    message: `No container starts, because this host's SELinux policy is older than ${runtime}.`,
    fix: 'Run `yum update container-selinux selinux-policy`, and run again.',
  },
  {
    // Occurs if runc was not built for EL7, or with the libseccomp of EL7.2 (containerd#6209, moby#35906).
    pattern: /undefined symbol: seccomp_|runc did not terminate suc+essfully: (?:exit status 127|unknown)/,
    message: 'No container starts, because runc needs a newer libseccomp than this host has.',
    fix: 'Run `yum update libseccomp`. If that does not help, runc was not built for EL7 (`rpm -qf /usr/bin/runc`): install runc from the package containerd.io. Then run again.',
  },
  {
    pattern: /INVALID_ZONE: docker/,
    message: `${runtime} does not start, because firewalld does not know the zone docker yet.`,
    fix: `Run \`systemctl restart firewalld ${runtime}\`, and run again.`,
  },
  {
    // From docker 20.10 on (moby#41609).
    pattern: /ZONE_CONFLICT: 'docker0'/,
    message: `${runtime} does not start, because firewalld has its bridge docker0 in another zone than its own.`,
    fix: 'Remove it from that zone: `firewall-cmd --permanent --zone=$(firewall-cmd --get-zone-of-interface=docker0) --remove-interface=docker0; systemctl restart firewalld`. Then run again.',
  },
  {
    pattern: /exec failed:.*read parent: connection reset by peer/,
    message:
      'docker cannot run programs in running containers, so exec probes fail: this is a bug in build 1.13.1-84.',
    fix: 'Run `yum update docker`, and run again.',
  },
  {
    pattern: /ipv6\/conf\/\w+\/accept_dad: no such file/,
    message:
      'No pod starts, because the kernel runs without IPv6, which the plugins of kubernetes-cni 0.6.0 need.',
    fix: "Remove ipv6.disable=1 from the kernel's command line (`grubby --update-kernel=ALL --remove-args=ipv6.disable=1`; /etc/default/grub), reboot, and run again.",
  },
  {
    // After a power cut (moby#17083, #49291).
    pattern: /networks have same bridge name|default bridge network: .*has active endpoints/,
    message: `${runtime} does not start, because its own list of networks is damaged, as after a power cut.`,
    fix: `Delete it, so that docker creates it again: ${inlineShell`rm -r ${root}/network/files`}. Then run again.`,
  },
  {
    // docker-ce before 18.09 has no docker.socket on EL7 (moby#27661).
    pattern: /no sockets found via socket activation/i,
    message: `${runtime} does not start, because its flag -H fd:// needs a socket of systemd that is not there.`,
    fix: 'Run `systemctl enable --now docker.socket`. If there is no such unit, replace fd:// by unix:///var/run/docker.sock in the command line of docker.service (systemctl cat docker). Then run again.',
  },
  {
    // Containers that mount it, and start before docker listens, create a directory there (moby#30348).
    pattern: /(?<path>\/\S*docker\.sock): is a directory/,
    message: `${runtime} does not start, because PATH is a directory: a container that mounts it started too early.`,
    fix: 'Remove it: rmdir PATH. Then run again.',
  },
  {
    pattern: /volume store metadata database: timeout|ensure docker is not running/,
    message: `${runtime} does not start, because another docker is still running.`,
    fix: 'Find it with `ps -ef | grep dockerd`, for example docker-latest or one that was started by hand, and stop it. If there is none, delete /run/docker.pid. Then run again.',
  },
  {
    pattern: /Base Device UUID and Filesystem verification failed/,
    message: `${runtime} does not start, because its thin pool is not the one that it used before.`,
    fix: `Compare \`lvs\` with /etc/sysconfig/docker-storage. If no image and container is needed any more, remove ${root}, and run again.`,
  },
  {
    // Newer versions also check mirrors, whose URLs may have no path, and lack some flags, such as --graph from 23.0 on.
    pattern:
      /unable to configure the Docker daemon with file|^docker: (?:unknown |invalid argument|.*start\w* daemon: cgroup-parent)|set log opts: |graphdriver: \w+: unknown option|expected PROTO:\/\/ADDR|You specified -|invalid mirror: |native\.cgroupdriver option \S+ not supported|default runtime '\S*' does not exist|opening seccomp profile|insecure registry \S+ (?:is not valid|should not contain)/,
    message: `${runtime} does not start with its settings.`,
    fix: `The last line shows which one: correct it in /etc/docker/daemon.json, or in docker's flags (\`systemctl cat docker\`, /etc/sysconfig/docker), and run again.`,
  },
  {
    // From docker 23.0 on, as after `yum update` (moby#43378).
    pattern: /prior storage driver \S+ is deprecated|storage-driver has been deprecated and removed/,
    message: `${runtime} does not start, because this version no longer uses the storage driver of its images.`,
    fix: `Go back to the previous version (\`yum history\` shows it). Or stop the kubelet, move the content of ${root} elsewhere, including its volumes, and set "storage-driver": "overlay2" without storage-opts in /etc/docker/daemon.json: images are pulled again. Then reboot, and run again.`,
  },
  {
    // After a change of the storage driver.
    pattern: /contains several valid graphdrivers/,
    message: `${runtime} does not start, because it has images and containers of two storage drivers.`,
    fix: `Name the one to use in /etc/docker/daemon.json ("storage-driver": "overlay2"), or remove the directory of the other one in ${root}. Then run again.`,
  },
  {
    pattern: /driver not supported|filesystem is formatted without d_type support|does not support d_type/,
    message: `${runtime} does not start, because its storage driver does not work on the file system of ${root}.`,
    fix: `overlay2 needs ext4, or XFS with ftype=1 (${inlineShell`xfs_info ${root}`}), and the kernel's module overlay. Put ${root} on such a file system, and run again.`,
  },
  {
    pattern: /exec(?: user process caused)?:? "?(?:\/\S+: )?permission denied/,
    message: `A container does not start: ${runtime}'s disk is mounted with noexec, or its image has a program that may not be run.`,
    fix: `Check ${inlineShell`findmnt --target ${root}`}, and run again.`,
  },
  {
    // A command line without the --add-runtime of EL7's package.
    pattern: /docker-runc not installed on system/,
    message: `No container starts, because ${runtime} does not find its program docker-runc.`,
    fix: "Remove the drop-in that replaces docker's command line (systemctl cat docker), or run `ln -s /usr/libexec/docker/docker-runc-current /usr/bin/docker-runc`. Then run again.",
  },
  {
    // As after podman was removed, or after an installation from an archive.
    pattern: /exec: "(?<path>(?:runc|containerd-shim)[\w-]*)": executable file not found/,
    message: `No container starts, because ${runtime} does not find its program PATH.`,
    fix: `Run \`yum reinstall containerd.io\`, restart ${runtime}, and run again.`,
  },
  {
    pattern: /iptables failed: .*No chain\/target\/match by that name/,
    message: `${runtime}'s iptables rules are gone, as after a restart of firewalld or of iptables.`,
    fix: `Restart ${runtime}, which creates them again: \`systemctl restart ${runtime}\`. Then run again.`,
  },
  {
    // EL7's services with PrivateTmp keep the mounts that they saw when they started (moby#27381).
    pattern: /failed to remove (?:the )?root ?f.*: device or resource busy/i,
    message: 'A container cannot be removed, because another program still has its files mounted.',
    fix: `Find it with ${inlineShell`grep -l ${root} /proc/[0-9]*/mountinfo`}, and restart its service, often ntpd, httpd or mariadb. Then run again.`,
  },
  {
    pattern:
      /cgroup mount(?: destination|point does not exist)|cgroup subsystem not mounted|cgroup isn't mounted|subsystem mount for required subsystem|mountpoint for \w+ not found/i,
    message: 'No container starts, because a cgroup controller of the kernel is not mounted.',
    fix: "Reboot this host. If that does not help, remove cgroup_disable= from the kernel's command line, and update the kernel. Then run again.",
  },
  {
    // Excludes /proc and /sys, because unprivileged containers get the same error there.
    pattern:
      /(?<![^\s:"'=])(?<path>\/(?!(?:proc|sys)\/)[^\s:"']+): (?:read-only file system|input\/output error|structure needs cleaning)/i,
    message: 'A disk has failed, or was mounted read-only: PATH cannot be used.',
    fix: 'See `dmesg` and `findmnt`, repair it, and run again.',
  },
  {
    // glibc 2.34 and later (moby#42681).
    pattern: /pthread_create failed: Operation not permitted|clone3?: operation not permitted/i,
    message: `An image is too new for this ${runtime}, whose seccomp profile does not allow its programs to start threads.`,
    fix: 'Use an older tag of the image, or update docker to 20.10.10 or later, and run again.',
  },
  {
    pattern: /CPU does not support x86-64-v\d/,
    message: 'An image does not run on the CPU of this host, which lacks newer instructions.',
    fix: 'Use an older tag of the image. In a virtual machine, another CPU model may help (host-passthrough). Then run again.',
  },
  {
    pattern: /no available network|non-overlapping IPv4 address pool/,
    message: `${runtime} does not start: it finds no free network for its bridge docker0, because the routes of this host cover all that it would use.`,
    // The address is from the range of RFC 2544, which sites rarely use.
    fix: 'Give it one that the site does not use, in /etc/docker/daemon.json: "bip": "198.18.0.1/24". Then run again.',
  },
  {
    // moby#30531, #35747. In docker 1.13.1, `system prune` also deletes volumes (cli/command/system/prune.go),
    // and a layer with an empty file `link` takes the links of all others with it.
    pattern:
      /readlink \S+\/overlay2\/l: invalid|layer does not exist|(?:stat|overlay mount to|symlink \S+) \S+\/overlay2\/\S+: (?:no such file|invalid argument)/,
    message: `${runtime}'s copy of an image is damaged, as after a power cut.`,
    fix: `Remove all stopped containers and unused images: ${inlineShell`find ${root}/overlay2 -maxdepth 2 -name link -empty -delete; docker container prune --force; docker image prune --all --force`}. If that does not help, remove all of docker's data, including its volumes: ${inlineShell`systemctl stop kubelet docker; rm -rf ${root}`}. Then run again: they are pulled again.`,
  },
  {
    // moby: daemon/names.go
    pattern: /The container name "\/?[^"]+" is already in use by container "?(?<path>\w+)/,
    message: `A container does not start, because ${runtime} still has one with the same name.`,
    fix: 'Remove the old one: `docker rm --force PATH`. Then run again.',
  },
  {
    // McAfee's threat prevention, isectpd (moby#37817).
    pattern: /(?:ApplyLayer|tar file|unpack).*permission denied/,
    message: `An image cannot be unpacked: another program of this host, such as a virus scanner, does not let ${runtime} write its files.`,
    fix: `Exclude ${root} from its protection. With McAfee, \`systemctl stop isectpd\` shows whether it is the cause. Then run again.`,
  },
  {
    // The kernel gives the error of a full disk at its limit of mounts, too (moby#45760, #48305).
    pattern: /(?:overlay mount to \S+:|mounting .* caused)\W+no space left on device/,
    message: 'No container starts, because this host has reached its limit of mounts, or a disk is full.',
    fix: `If ${inlineShell`df -h ${root} /run`} shows free space, compare \`wc -l /proc/[0-9]*/mounts | sort -n | tail\` with \`sysctl fs.mount-max\`. A reboot removes leaked mounts; they often come from a pod with mountPropagation. Then run again.`,
  },
  {
    // For a layer, the path is one inside of it.
    pattern: /(?:layer|tar file|unpack).*no space left on device/,
    message: `${runtime}'s disk is full: an image cannot be unpacked.`,
    fix: `Check ${inlineShell`df -h ${root}`}, free space, and run again.`,
  },
];

import type { LabHost } from '../lab/lab';

const TIMES = 50;

/** Repeats a small write and fsync, as etcd does, and prints the milliseconds. In Perl, which every host has. */
const program = `
my $path = "/var/lib/etcd/.bench-fsync";
open(my $file, ">", $path) or die $!;
for (1..${String(TIMES)}) {
  syswrite($file, "x" x 512) or die $!;
  my $begun = time;
  $file->sync or die $!;
  printf("%.3f\\n", (time - $begun) * 1000);
}
unlink $path;
`;

/** How many milliseconds each fsync really takes where a host keeps etcd. */
export async function fsyncTimes(host: LabHost): Promise<readonly number[]> {
  const output = await host.succeed('perl -MTime::HiRes=time -MIO::Handle -', { input: program });
  return output.trim().split('\n').map(Number);
}

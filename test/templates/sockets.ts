/** /proc/net/tcp6 of a host where etcd listens for clients and peers, beside a connection to another member. */
export const HEADER =
  '  sl  local_address remote_address st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode\n';
export const LISTENING = `${HEADER}   0: 00000000000000000000000000000000:094B 00000000000000000000000000000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 1\n   1: 00000000000000000000000000000000:094C 00000000000000000000000000000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 2\n`;
export const CONNECTED = `${HEADER}   0: 0B07A00A:B3C4 0C07A00A:094B 01 00000000:00000000 00:00000000 00000000     0        0 1\n`;

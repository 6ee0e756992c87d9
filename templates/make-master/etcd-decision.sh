# Decides what happens to etcd on this master. It reads only the variables below, and prints one word; etcd.sh observes and acts.
#
#   turn               the installer's instruction: wait, start ATTEMPT, vote ATTEMPT, cluster, out, or empty
#   secret_has_init    yes or no: whether the Secret has an init pod. The master that creates the cluster starts its own.
#   init_kind          the init pod's manifest on the host: none, waiting (the kubelet ignores it) or Pod
#   cluster_kind       the same for the cluster pod's manifest
#   init_hidden        yes or no: whether a swap of the pods or a restore has hidden the init pod's manifest
#   has_member_dir     yes or no: whether /var/lib/etcd/member exists
#   has_wal            yes or no: whether etcd's write-ahead log is in it
#   begun_attempt      the attempt that last began on this host, or empty
#   attempt_with_data  the last attempt in which the member had data, or empty
#   peer_port_open     yes, no or unknown: whether a process listens on etcd's peer port
#   member_mounted     yes, no or unknown: whether a disk is mounted at or below /var/lib/etcd/member

decide_etcd() {
  if [ "$turn" = out ]; then
    decide_removal
  elif [ "$init_hidden" = yes ]; then
    # Whoever has hidden the manifest is replacing the pod or its data.
    echo keep-member
  elif [ "$cluster_kind" = Pod ] && [ "$init_kind" = Pod ]; then
    # After a reboot, either could get the ports, and the init pod starts even without data.
    echo stop-init-pod
  elif [ "$cluster_kind" = Pod ]; then
    # The cluster pod does not start without data: a former voter must not come back empty.
    if [ "$has_wal" = yes ]; then echo keep-member; else echo refuse-lost-data; fi
  elif [ "$turn" = cluster ]; then
    decide_repair
  elif [ "$secret_has_init" = no ]; then
    echo stage-cluster-pod
  else
    case $turn in
    'start '* | 'vote '*) decide_attempt "${turn%% *}" "${turn#* }" ;;
    wait) if [ "$init_kind" = Pod ]; then echo stop-and-stage-pods; else echo stage-pods; fi ;;
    # Without an instruction, a running etcd continues: the Secret may have been lost and created again.
    *) echo stage-pods ;;
    esac
  fi
}

# The member is being removed from the cluster. Its data stays.
decide_removal() {
  if [ "$init_kind" = Pod ] || [ "$cluster_kind" = Pod ] || [ "$init_hidden" = yes ]; then
    echo stop-removed-member
  elif [ "$peer_port_open" != no ]; then
    echo await-removed-member
  else
    echo report-out
  fi
}

# The cluster pod should run, and does not. While either manifest exists, starting it is left to the swap of the pods.
decide_repair() {
  if [ "$init_kind" != none ] || [ "$cluster_kind" != none ]; then
    echo keep-member
  elif [ "$has_wal" = yes ]; then
    echo restore-cluster-pod
  else
    echo refuse-lost-data
  fi
}

# decide_attempt start|vote ATTEMPT. Only begin-attempt moves data.
decide_attempt() {
  # The attempt becomes part of a directory's name.
  case $2 in '' | *[!A-Za-z0-9._-]*)
    echo refuse-unnamed-attempt
    return
    ;;
  esac
  if [ "$has_member_dir" = no ] && [ "$2" = "$attempt_with_data" ]; then
    # A member that came back empty could lose writes that it had acknowledged.
    echo refuse-lost-data
  elif [ "$1" = vote ] && { [ "$has_member_dir" = no ] || [ "$2" != "$begun_attempt" ]; }; then
    # A voter has started before, so it must have the data of this attempt.
    echo refuse-lost-data
  elif [ "$2" = "$begun_attempt" ]; then
    echo continue-attempt
  elif [ "$init_kind" = Pod ]; then
    echo stop-earlier-attempt
  elif [ "$peer_port_open" != no ]; then
    echo await-earlier-attempt
  elif [ "$member_mounted" != no ]; then
    # mv would take the mount along, and the next boot would mount the old data over the new.
    echo refuse-mounted-disk
  else
    echo begin-attempt
  fi
}

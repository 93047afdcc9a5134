# shellcheck shell=bash
# Changes the addresses of hosts and the expiry of CAs, and keeps the lab's own credentials valid afterwards.

# power kill|start HOST...
power() {
  local hosts=("${@:2}")
  in_docker "$1" "${hosts[@]/#/$LAB_NAME-}" >/dev/null
}

# boot HOST...: powers the hosts on, and waits for SSH. Their units may fail, as etcd does at a new address.
boot() {
  local host
  power start "$@"
  for host in "$@"; do
    wait_for 120 "$host to boot" ssh_to "$(address_of "$host")" 'timeout 30 systemctl is-system-running --wait || true' </dev/null
  done
}

# With --all, every host is off before the first one starts, so no connection or process survives.
cmd_reboot() {
  [[ $1 == --all ]] || { in_docker restart --time 10 "$(container_of "$1")"; return; }
  load_env
  local hosts
  mapfile -t hosts < <(running_hosts)
  power kill "${hosts[@]}"
  boot "${hosts[@]}"
}

# cmd_move HOST NUMBER [HOST NUMBER]...: the hosts reboot, because Docker would rename eth0 on a running host.
cmd_move() {
  load_env
  (($# && $# % 2 == 0)) || die "move: name each host with the last number of its new address, such as: master01 67"
  [[ $(running_hosts | xargs) == "$LAB_HOSTS" ]] || die "move: all hosts must be running"
  local host old used hosts=() edit=''
  used=" $LAB_VIP $(for_hosts %s "$LAB_HOSTS")"
  while (($#)); do
    host=$(host_of "$1")
    old=$(address_of "$host")
    [[ " ${hosts[*]} " != *" $host "* ]] || die "move: $host is named twice"
    [[ $2 =~ ^[1-9][0-9]{0,2}$ && $2 -ge 2 && $2 -le 254 ]] || die "move: the number must be 2 to 254, not $2"
    [[ $used != *" $LAB_NET.$2 "* ]] || die "move: $LAB_NET.$2 is in use"
    used+="$LAB_NET.$2 "
    hosts+=("$host")
    edit+="s/\\b${old//./\\.}\\b/$LAB_NET.$2/g;"
    shift 2
  done
  for host in $LAB_HOSTS; do follow_move "$host" "$edit" </dev/null; done
  power kill "${hosts[@]}"
  sed -i "$edit" "$LAB_STATE"/{env,known_hosts,cluster.yaml}
  ((!LAB_KUBE)) || sed -i "$edit" "$LAB_STATE/kube/admin.conf"
  load_env
  for host in "${hosts[@]}"; do
    in_docker network disconnect "$LAB_NETWORK" "$LAB_NAME-$host"
    in_docker network connect --ip "$(address_of "$host")" "$LAB_NETWORK" "$LAB_NAME-$host"
  done
  boot "${hosts[@]}"
}

# follow_move HOST SED_SCRIPT: does what a network plugin would do, and what DNS would do for a host that has not joined.
follow_move() {
  ((!LAB_KUBEADM)) || on_host "$1" "sed -i '$2' /usr/local/sbin/lab-routes; /usr/local/sbin/lab-routes"
  [[ " $LAB_BARE " != *" $1 "* ]] || on_host "$1" "compgen -G '/etc/kubernetes/*conf*' >/dev/null || sed -i '$2' /etc/hosts"
}

# Replaces kubeadm's three CAs with expired ones, in all files and kubeconfigs. Each is signed once, so its copies stay identical.
expire_cas() {
  local ca host expired
  for ca in "$LAB_PKI"/{,front-proxy-,etcd/}ca; do
    expired=$(on_host master01 "bash -s $ca '1 second ago'" <"$LAB_HOME/redate-ca.sh")
    for host in $(running_hosts); do on_host "$host" "[ ! -e $ca.crt ] || echo '$expired' >$ca.crt"; done
  done
  for host in $(running_hosts); do
    # expire.sh has left valid copies of the CAs in /root/ca.
    on_host "$host" "rm -r /root/ca
      for config in /etc/kubernetes/*.conf {/root,/home/*}/.kube/config; do
        [ ! -f \"\$config\" ] || sed -Ei \"s,(certificate-authority-data:) .*,\\1 \$(base64 -w 0 $LAB_PKI/ca.crt),\" \"\$config\"
      done"
  done
}

# The hand-built cluster's credentials change only on request, so that the checks notice a CA that was replaced by mistake.
cmd_refresh() {
  load_cluster
  [[ $LAB_KUBE$LAB_UNITS == 10 && -z $LAB_INSTALLER$LAB_ETCD_HOSTS ]] ||
    die "refresh needs --kube, or --kubeadm with stacked etcd"
  ((!LAB_KUBEADM)) || return 0
  copy_from_master /etc/etcd/ssl "$LAB_STATE/etcd" ca.crt client.{crt,key}
  copy_from_master /etc/kubernetes/pki "$LAB_STATE/kube/pki" {ca,admin,admin-key}.pem
  cp "$LAB_STATE/kube/pki/ca.pem" "$LAB_STATE/kube/ca.pem"
  admin_conf "$(address_of master01)" >"$LAB_STATE/kube/admin.conf"
}

# copy_from_master FROM TO FILE...
copy_from_master() {
  in_docker exec "$LAB_NAME-master01" tar --create --dereference --directory "$1" "${@:3}" |
    tar --extract --no-same-owner --directory "$2"
}

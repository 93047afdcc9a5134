# shellcheck shell=bash disable=SC2154
# Follows survey.sh. It lists and causes the faults of one master.

# Prints "COST WAY:TARGET" for each fault. A quick one stops no process.
list_faults() {
  local path kind way program cost
  while read -r path kind _; do
    cost=quick
    [[ ! -L $path ]] || cost=slow
    for way in delete empty truncate scramble; do echo "$cost $way:$path"; done
    case $kind in
      cert | ca | key | public) echo "$cost foreign-$kind:$path" ;;
      kubeconfig) echo "$cost foreign-server-ca:$path" && echo "$cost wrong-port:$path" ;;
    esac
    if [[ $kind == cert ]] && ca_key_of "$path" >/dev/null; then
      echo "slow expire:$path"
      if [[ $path == *server.* || $path == *peer.* ]]; then echo "quick drop-names:$path"; fi
    fi
    if [[ $kind == key && $(stat -c %U "$path") != root ]]; then echo "quick chown:$path"; fi
  done <"$STATE/files"
  for path in /etc/kubernetes/manifests/*; do
    [[ -f $path ]] || continue
    for way in {move,delete,break,copy}-manifest wrong-flag wrong-image; do echo "slow $way:$path"; done
  done
  for program in "${PROGRAMS[@]}"; do
    systemctl --quiet is-active "$program" || continue
    printf '%s\n' "slow stop:$program" "slow mask:$program" "quick disable:$program" "quick chmod:$program"
  done
  printf 'slow %s\n' {zero-page,truncate-database,break-wal,move-data,read-only}:data take-port:{6443,2380} rename:host \
    {drop,reject}-port:6443 delete-node:node webhook:all remove:/etc/kubernetes/pki \
    {lose-config,lose-resolver}:/var/lib/kubelet/config.yaml drop-port:2379
  [[ -e /var/lib/kubelet/kubeadm-flags.env ]] || return 0
  printf 'slow %s\n' removed-flag:/var/lib/kubelet/kubeadm-flags.env disable-cri:/etc/containerd/config.toml \
    wrong-socket:/var/lib/kubelet/config.yaml lose-name:/etc/hosts proxy:kubelet \
    unmounted-policy:/etc/kubernetes/manifests/kube-apiserver.yaml no-forwarding:host \
    delete-binding:{system:kube-scheduler,system:kube-controller-manager,kubeadm:node-proxier} \
    delete-object:{configmap,serviceaccount,daemonset}/kube-proxy
}

# sign FILE DAYS EXTENSIONS: replaces a certificate with one for the same key and subject.
sign() {
  local copy=$STATE/copy$1
  openssl x509 -new -force_pubkey <(public_key "$1") -subj "$(openssl x509 -in "$copy" -noout -subject -nameopt compat | cut -d= -f2-)" \
    -CA "${CA:-$STATE/copy$(issuer_of "$1")}" -CAkey "${CA_KEY:-$(ca_key_of "$1")}" -days "$2" -extfile <(echo "$3") >"$STATE/new"
  sed -n '/BEGIN.*KEY/,/END.*KEY/p' "$1" >>"$STATE/new"
  cat "$STATE/new" >"$1"
}

names_in() {
  openssl x509 -in "$1" -noout -ext subjectAltName 2>/dev/null | sed -n '2{s/IP Address/IP/g; s/ //g; s/^/subjectAltName=/p}'
}

until_gone() { timeout 90 bash -c "while kill -0 $1; do sleep 0.5; done" 2>/dev/null || true; }

# Runs a command while etcd cannot write, ends etcd, and waits until its next start has had time to fail.
behind_etcd() {
  local pid
  pid=$(pidof -s etcd)
  kill -STOP "$pid"
  "$@"
  kill -KILL "$pid"
  sleep 8
}

# Zeroes the root page of the newer transaction.
zero_page() {
  local root
  root=$(for at in 0 4096; do od -An -tu8 -w40 -j $((at + 32)) -N 40 "$1"; done | sort -k5n | awk 'END { print $1 }')
  dd if=/dev/zero of="$1" bs=4096 seek="$root" count=1 conv=notrunc status=none
}

damage_file() {
  local path=$2
  case $1 in
    delete | remove) rm -rf "$path" ;;
    empty) : >"$path" ;;
    truncate) truncate -s $(($(stat -Lc %s "$path") / 2)) "$path" ;;
    scramble) head -c 900 /dev/urandom >"$path" ;;
    chown) chown root:root "$path" && chmod 600 "$path" ;;
    foreign-key) cat "$STATE/other.key" >"$path" ;;
    foreign-ca) cat "$STATE/other.crt" >"$path" ;;
    foreign-public) public_key "$STATE/other.key" >"$path" ;;
    foreign-cert) CA=$STATE/other.crt CA_KEY=$STATE/other.key sign "$path" 300 "$(names_in "$path")" ;;
    expire) sign "$path" 0 "$(names_in "$path")" ;;
    drop-names) sign "$path" 300 subjectAltName=DNS:other.example.com ;;
    drop-endpoint) sign "$path" 300 "$(names_in "$path" | sed 's/api.example.com/other.example.com/')" ;;
    foreign-server-ca) sed -i -E "s|certificate-authority(-data)?:.*|certificate-authority-data: $(base64 -w0 "$STATE/other.crt")|" "$path" ;;
    wrong-port) sed -i -E 's|(server: .*):[0-9]+|\1:6553|' "$path" ;;
    *) echo "unknown fault $1" >&2 && return 1 ;;
  esac
}

damage_manifest() {
  local pid
  pid=$(pidof -s "$(basename "${2%.*}")")
  case $1 in
    move-manifest) mv "$2" /root ;;
    delete-manifest) rm "$2" ;;
    break-manifest) sed -i '3s/^/ {[/' "$2" && systemctl restart kubelet ;;
    wrong-flag) sed -i -E '0,/--(leader-elect|allow-privileged|snapshot-count)=/s//--no-such-flag=/' "$2" ;;
    wrong-image) sed -i -E '/image"?:/s/(:v?[0-9.]+)/\1.9/' "$2" ;;
    unmounted-policy) sed -i '/--authorization-mode/{p; s|--[^"]*|--audit-policy-file=/etc/audit.yaml|p; s|--[^"]*|--audit-log-path=-|}' "$2" ;;
    no-anonymous) sed -i -E '/anonymous-auth/d; /--allow-privileged/{p; s/--allow-privileged=[a-zA-Z]*/--anonymous-auth=false/}' "$2" ;;
    wrong-etcd) sed -i '/etcd-servers/s/:2379/:2378/g' "$2" ;;
  esac
  until_gone "$pid"
  # kubelet needs some seconds to try the new manifest.
  if [[ $1 == wrong-* ]]; then sleep 20; else sleep 2; fi
}

# Gives kubelet's kubeconfig a different CA, and a certificate from it. A second argument names another Node.
replace_kubelet_ca() {
  local node
  node=${2:-$(flag_of kubelet hostname-override)}
  openssl req -new -key "$STATE/other.key" -subj "/O=system:nodes/CN=system:node:${node:-$(hostname)}" |
    openssl x509 -req -CA "$STATE/other.crt" -CAkey "$STATE/other.key" -days 300 -extfile <(echo extendedKeyUsage=clientAuth) -out "$STATE/new"
  sed -i -E -e "s|certificate-authority(-data)?:.*|certificate-authority-data: $(base64 -w0 "$STATE/other.crt")|" \
    -e "s|client-certificate(-data)?:.*|client-certificate-data: $(base64 -w0 "$STATE/new")|" \
    -e "s|client-key(-data)?:.*|client-key-data: $(base64 -w0 "$STATE/other.key")|" "$1"
  systemctl restart kubelet && sleep 6
}

# Changes a file on any node, and keeps the original for restore_settings. Prints the pattern for its finding.
change_setting() {
  mkdir -p "$STATE/settings"
  [[ -e $STATE/settings$2 ]] || cp -p --parents "$2" "$STATE/settings"
  case $1 in
    break-checkpoint) echo '{"policy' >"$2" && rm "$STATE/settings$2" && echo "${2##*/}" ;;
    removed-flag) sed -i 's/ARGS="/&--network-plugin=cni /' "$2" && echo network-plugin ;;
    disable-cri)
      sed -i '/^version/a disabled_plugins = ["io.containerd.grpc.v1.cri"]' "$2"
      systemctl restart containerd && echo 'CRI|RuntimeService'
      ;;
    wrong-socket) sed -i '/^containerRuntimeEndpoint/s|/containerd.sock|/gone/containerd.sock|' "$2" && echo containerRuntimeEndpoint ;;
    lose-config) rm "$2" && echo "$2" ;;
    lose-resolver) sed -i '/^resolvConf/d; /^kind/a resolvConf: /run/gone.conf' "$2" && echo resolvConf ;;
    lose-plugin) rm "$2" && echo "plugin ${2##*/}" && return ;;
    # The file is a mount, which sed cannot replace.
    lose-name) grep -v api.example.com "$STATE/settings$2" >"$2" && echo api.example.com && return ;;
    copy-manifest) sed '/- --authorization-mode\|- --leader-elect=/{p; s/--.*/--v=1/}' "$2" >"$2.bak" && echo "${2##*/}.bak" && return ;;
    unmounted-policy)
      printf '%s\n' 'apiVersion: audit.k8s.io/v1' 'kind: Policy' 'rules: [{level: None}]' >/etc/audit.yaml
      damage_manifest "$@" && echo /etc/audit.yaml && return
      ;;
  esac
  systemctl restart kubelet && sleep 6
}

# Puts back the files that change_setting has changed, unless a repair has done so already.
restore_settings() {
  local copy path
  rm -f /etc/kubernetes/manifests/*.bak
  ! grep -qsx '{"policy' /var/lib/kubelet/cpu_manager_state || rm /var/lib/kubelet/cpu_manager_state
  [[ -d $STATE/settings ]] || return 0
  while read -r copy; do
    path=${copy#"$STATE/settings"}
    cmp -s "$copy" "$path" && continue
    cp -p "$copy" "$path"
    case $path in
      /etc/containerd/*) systemctl restart containerd ;;
      /var/lib/kubelet/*) systemctl restart kubelet ;;
    esac
  done < <(find "$STATE/settings" -type f)
  rm -r "$STATE/settings"
} >&2

# cause WAY TARGET: prints a regular expression for a finding that names this fault.
cause() {
  local data=/var/lib/etcd pid
  [[ ! -e $STATE/data ]] || data=$(<"$STATE/data")
  case $1 in
    copy-manifest) change_setting "$@" ;;
    *-manifest) damage_manifest "$@" && echo "$2" ;;
    wrong-flag) damage_manifest "$@" && echo no-such-flag ;;
    wrong-image) damage_manifest "$@" && echo '(?i)image' ;;
    no-anonymous) damage_manifest "$@" && sleep 45 && echo anonymous-auth ;;
    wrong-unit)
      sed -i 's/--allow-privileged=/--no-such-flag=/' "$2" && systemctl daemon-reload
      systemctl restart --no-block "${2##*/}" && sleep 15 && echo no-such-flag
      ;;
    foreign-kubelet) replace_kubelet_ca "$(flag_of kubelet kubeconfig)" >&2 && echo '\bCA\b' ;;
    foreign-node) replace_kubelet_ca "$(flag_of kubelet kubeconfig)" stranger >&2 && echo 'different Node, stranger' ;;
    wrong-etcd) damage_manifest "$@" && echo 2378 ;;
    stop) systemctl stop "$2" && echo "$2.service is (inactive|failed)" ;;
    mask)
      [[ ! -f /etc/systemd/system/$2.service ]] || mv "/etc/systemd/system/$2.service" /usr/lib/systemd/system
      systemctl mask --now "$2" && echo "$2.service is (masked|inactive|failed)"
      ;;
    disable) systemctl disable "$2" && echo "$2.service" ;;
    chmod) chmod -x "$(readlink "/proc/$(pidof -s "$2")/exe" | tee "$STATE/binary")" && echo "$2 is not executable" ;;
    zero-page) behind_etcd zero_page "$data/member/snap/db" && echo 'data.* is damaged' ;;
    truncate-database) behind_etcd truncate -s 20000 "$data/member/snap/db" && echo 'data.* is damaged' ;;
    break-wal)
      behind_etcd dd if=/dev/urandom of="$(find "$data/member/wal" -name '*.wal' | sort | tail -n 1)" bs=100 seek=3 count=40 conv=notrunc
      echo 'data.* is damaged'
      ;;
    move-data)
      rm -rf "$data.bak"
      behind_etcd mv "$data" "$data.bak"
      echo 'started empty|is empty or missing|data.* is damaged|lost its data'
      ;;
    read-only) behind_etcd mount -o bind,ro "$data" "$data" && echo read-only ;;
    take-port)
      pid=$(ss -Hltnp sport = ":$2" | grep -oP 'pid=\K[0-9]+' | head -n 1)
      systemd-run --quiet bash -c "kill -KILL $pid; while ss -Hltn sport = :$2 | grep -q .; do :; done; exec systemd-socket-activate -a -l 0.0.0.0:$2 true"
      sleep 6
      echo "port $2|:$2.*in use"
      ;;
    drop-port | reject-port)
      # A table of its own works with both backends of iptables, and the reset can delete it as a whole.
      nft -f - <<<"table inet outage { chain input { type filter hook input priority 0; tcp dport $2 ${1%-port}; }; }"
      echo "nftables blocks.*$2"
      ;;
    rename) echo renamed >/etc/hostname && hostname renamed && echo renamed ;;
    delete-node) k delete node "$(k get nodes -o wide | awk -v at="$(<"$STATE/address")" '$6 == at { print $1 }')" >&2 && echo 'Node does not exist' ;;
    webhook)
      k create -f - >&2 <<<'{"apiVersion":"admissionregistration.k8s.io/v1","kind":"ValidatingWebhookConfiguration","metadata":{"name":"gate"},
        "webhooks":[{"name":"gate.example.com","sideEffects":"None","admissionReviewVersions":["v1"],
        "clientConfig":{"service":{"namespace":"default","name":"gone"}},
        "rules":[{"operations":["*"],"apiGroups":["*"],"apiVersions":["*"],"resources":["*/*"]}]}]}'
      echo validatingwebhookconfigurations/gate
      ;;
    delete-wal) behind_etcd rm -r "$data/member/wal" && echo 'data.* is damaged|started empty' ;;
    delete-database) behind_etcd rm "$data/member/snap/db" && echo 'data.* is damaged' ;;
    delete-binding) k delete clusterrolebinding "$2" >&2 && echo "$2" ;;
    delete-object) k -n kube-system delete "$2" >&2 && echo "${2%/*} kube-system/${2#*/}" ;;
    no-forwarding) echo 0 >/proc/sys/net/ipv4/ip_forward && echo ip_forward ;;
    proxy)
      systemctl set-environment HTTPS_PROXY=http://127.0.0.1:3128 && systemctl restart "$2"
      # Its Node becomes NotReady only after the controller-manager's grace period.
      sleep 55 && echo HTTPS_PROXY
      ;;
    break-checkpoint)
      change_setting "$@"
      # kubelet reads this file late in its start.
      timeout 60 sh -c 'while systemctl show kubelet -p NRestarts | grep -qx NRestarts=0; do sleep 1; done'
      ;;
    removed-flag | disable-cri | wrong-socket | unmounted-policy | lose-*) change_setting "$@" ;;
    drop-endpoint) damage_file "$@" && echo "$2.*api.example.com" ;;
    *) damage_file "$@" && echo "$2" ;;
  esac
}

# Undoes what banister has not repaired, so that the next fault starts on a working cluster.
reset() {
  local data program
  data=$(<"$STATE/data")
  restore_settings
  cp -a "$STATE/copy/." / || cp -p "$STATE"/copy/var/lib/kubelet/*.yaml /var/lib/kubelet
  hostname "$(</etc/hostname)"
  echo 1 >/proc/sys/net/ipv4/ip_forward
  systemctl unset-environment HTTPS_PROXY
  [[ ! -e $STATE/binary ]] || chmod +x "$(<"$STATE/binary")"
  systemctl stop 'run-*.service' || true
  nft delete table inet outage 2>/dev/null || true
  ! mountpoint -q "$data" || mount -o remount,bind,rw "$data"
  rm -f /var/lib/kubelet/cpu_manager_state
  systemctl unmask containerd
  if [[ -e /etc/kubernetes/super-admin.conf ]]; then
    systemctl enable containerd && systemctl restart containerd
    k --kubeconfig /etc/kubernetes/super-admin.conf create clusterrolebinding kubeadm:cluster-admins --clusterrole cluster-admin \
      --group kubeadm:cluster-admins
  fi
  k delete validatingwebhookconfiguration gate --ignore-not-found || true
  for program in "${PROGRAMS[@]}"; do
    if systemctl cat "$program" &>/dev/null || [[ $program == kubelet ]]; then
      systemctl unmask "$program"
      systemctl reset-failed "$program"
      systemctl enable --now --no-block "$program"
    fi
  done
  systemctl restart kubelet
} >&2

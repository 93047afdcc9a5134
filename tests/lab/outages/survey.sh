# shellcheck shell=bash
# Runs on a master. It finds the files that the components use from their processes, without any help from banister.
PATH=$PATH:/opt/kubernetes/bin:/opt/kube/bin
STATE=/opt/outages
PROGRAMS=(etcd kube-apiserver kube-controller-manager kube-scheduler kubelet)

k() { kubectl --kubeconfig $STATE/admin.conf --server "https://$(<$STATE/address):6443" --request-timeout 5s "$@"; }

# flag_of PROGRAM FLAG: prints the value that the running process has.
flag_of() { tr '\0' '\n' <"/proc/$(pidof -s "$1")/cmdline" | sed -n "s/^--$2=//p"; }

public_key() {
  openssl x509 -in "$1" -noout -pubkey || openssl pkey -in "$1" -pubout || openssl pkey -pubin -in "$1" -pubout
} 2>/dev/null

# Prints the small files that the input names.
named_files() {
  local path
  grep -aoE '/(etc|opt|var/lib)/[A-Za-z0-9_./-]+' | sort -u | grep -v resolv | while read -r path; do
    if [[ -f $path && ! -x $path ]]; then echo "$path"; fi
  done
}

kind_of() {
  if grep -q '^clusters:' "$1"; then echo kubeconfig
  elif openssl x509 -in "$1" -noout -ext basicConstraints 2>/dev/null | grep -q CA:TRUE; then echo ca
  elif grep -q 'BEGIN CERTIFICATE' "$1"; then echo cert
  elif grep -q 'PRIVATE KEY' "$1"; then echo key
  elif grep -q 'PUBLIC KEY' "$1"; then echo public
  else echo settings; fi
}

# survey ADDRESS: keeps a copy of each file, and writes "PATH KIND FINGERPRINT" lines to $STATE/files.
survey() {
  local program path
  mkdir -p $STATE/copy
  echo "$1" >$STATE/address
  KUBECONFIG=/etc/kubernetes/admin.conf:/root/.kube/config kubectl config view --raw --flatten >$STATE/admin.conf
  for program in "${PROGRAMS[@]}"; do
    cat "/proc/$(pidof -s "$program")"/{cmdline,environ}
  done | named_files >$STATE/direct
  { cat $STATE/direct; xargs cat <$STATE/direct; echo /etc/kubernetes/admin.conf; } | named_files | while read -r path; do
    echo "$path $(kind_of "$path") $(public_key "$path" | sha256sum | cut -c1-16)"
    cp -pL --parents "$path" $STATE/copy
  done >$STATE/files
  cp -a --parents /etc/kubernetes /etc/hosts /etc/hostname $STATE/copy
  find /opt/cni/bin -type f >$STATE/plugins || true
  find /var/lib/etcd* -maxdepth 2 -name member -printf '%h\n' | head -n 1 >$STATE/data
  openssl req -x509 -newkey rsa:2048 -nodes -keyout $STATE/other.key -out $STATE/other.crt -subj /CN=kubernetes -days 3650
  k -n kube-system get --ignore-not-found -o name {configmap,serviceaccount,daemonset}/kube-proxy \
    clusterrolebinding/{system:kube-scheduler,system:kube-controller-manager,kubeadm:node-proxier} >$STATE/objects || true
  k get secret outage-marker || k create secret generic outage-marker --from-literal kept=yes
} >&2

# Prints the CA file that had signed a certificate before any fault.
issuer_of() {
  local ca
  while read -r ca _; do
    if openssl verify -CAfile "$STATE/copy$ca" "$STATE/copy$1" &>/dev/null; then echo "$ca" && return; fi
  done < <(grep ' ca ' $STATE/files)
}

ca_key_of() {
  local ca
  ca=$(issuer_of "$1")
  [[ -n $ca ]] && find "${ca%.*}.key" "${ca%.*}-key.pem" 2>/dev/null | grep -m1 .
}

# Saves a snapshot of a kubeadm master to /backup, as a cron job would.
save_snapshot() {
  local pki=/etc/kubernetes/pki/etcd
  crictl exec "$(crictl ps -q --name etcd)" etcdctl --cacert $pki/ca.crt --cert $pki/server.crt --key $pki/server.key \
    snapshot save /var/lib/etcd/snapshot.db
  mkdir -p /backup
  mv /var/lib/etcd/snapshot.db /backup
}

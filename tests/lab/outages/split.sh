# shellcheck shell=bash disable=SC2154
# Follows survey.sh. It splits etcd, and gives a kubelet the credentials of a different CA.
MANIFESTS=/etc/kubernetes/manifests
KUBELET_FILES=(/etc/kubernetes/kubelet.conf /etc/kubernetes/pki/ca.crt /var/lib/kubelet/pki/kubelet-client-current.pem)

DATA=$(cat "$STATE/data" 2>/dev/null || true)

is_unit() { systemctl cat "$1" &>/dev/null; }

# Runs a tool of etcd where the member runs.
beside_etcd() {
  if is_unit etcd; then ETCDCTL_API=3 "$@"; else crictl exec "$(crictl ps -q --name etcd)" "$@"; fi
}

own_etcdctl() {
  local pki=/etc/kubernetes/pki/etcd files=() flag
  if is_unit etcd; then
    for flag in cafile certfile keyfile; do files+=("$(flag_of kube-apiserver "etcd-$flag")"); done
  else
    files=("$pki/ca.crt" "$pki/server.crt" "$pki/server.key")
  fi
  beside_etcd etcdctl --endpoints "https://$(<"$STATE/address"):2379" --cacert "${files[0]}" --cert "${files[1]}" --key "${files[2]}" "$@"
}

# Restores a snapshot of the local member beside its data, with the tool's defaults.
restore_with_defaults() {
  local tool=etcdutl
  beside_etcd etcdutl version &>/dev/null || tool=etcdctl
  own_etcdctl snapshot save "$DATA/split.db" &&
    beside_etcd $tool snapshot restore "$DATA/split.db" --data-dir "$DATA/split" &&
    chown -R --reference "$DATA/member" "$DATA/split" &&
    rm "$DATA/split.db"
}

stop_etcd() {
  if is_unit etcd; then
    systemctl stop etcd
    return
  fi
  mv $MANIFESTS/{etcd,kube-apiserver}.yaml "$STATE"
  while pidof -q etcd || pidof -q kube-apiserver; do
    ((SECONDS < 60)) || return
    # Without etcd, the apiserver would use its whole grace period.
    crictl ps -q --name '^(etcd|kube-apiserver)$' | xargs -r crictl stop --timeout 1
    sleep 1
  done
}

start_with_restored_data() {
  rm -rf "$DATA/member"
  mv "$DATA/split/member" "$DATA/member"
  rmdir "$DATA/split"
  if is_unit etcd; then
    systemctl start etcd
    pkill -KILL -x kube-apiserver || true
  else
    mv "$STATE"/{etcd,kube-apiserver}.yaml $MANIFESTS
    systemctl restart kubelet
  fi
}

# write_marker NAME: writes through the API, which can lead to any side, and then into the local member.
write_marker() {
  until k create configmap "split-$1" --from-literal "through=$1"; do
    ((SECONDS < 120)) || return
    sleep 1
  done
  own_etcdctl put /split "only-on-$1"
}

# use_other_ca NODE
use_other_ca() {
  local dir=$STATE/other-ca
  mkdir -p "$dir" && cd "$dir" || return
  cp -L "${KUBELET_FILES[@]}" .
  openssl req -x509 -newkey rsa:2048 -nodes -keyout other.key -out other.crt -subj /CN=kubernetes -days 3650
  openssl req -newkey rsa:2048 -nodes -keyout client.key -subj "/O=system:nodes/CN=system:node:$1" |
    openssl x509 -req -CA other.crt -CAkey other.key -days 300 -extfile <(echo extendedKeyUsage=clientAuth) -out client.crt
  cat client.crt client.key >/var/lib/kubelet/pki/kubelet-client-current.pem
  cat other.crt >/etc/kubernetes/pki/ca.crt
  sed -i -E "s|certificate-authority(-data)?:.*|certificate-authority-data: $(base64 -w0 other.crt)|" /etc/kubernetes/kubelet.conf
  systemctl restart kubelet
}

use_own_ca() {
  local path
  for path in "${KUBELET_FILES[@]}"; do cat "$STATE/other-ca/${path##*/}" >"$path"; done
  systemctl restart kubelet
}

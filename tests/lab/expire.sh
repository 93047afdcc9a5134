# shellcheck shell=bash
# Run on a host by `lab expire`: signs its certificates again, for the same keys, so that they expire at once. The input is
# tars with the CAs, which stay in /root/ca.
set -eu
shopt -s nullglob
mkdir -p /root/ca
cd /root/ca
tar --extract --ignore-zeros

# Of the certificate in the file `old`.
expired() {
  local ca key
  for ca in *.crt; do
    openssl verify -CAfile "$ca" old >/dev/null 2>&1 || continue
    # openssl accepts only a request that is signed with its own key.
    key=${ca%.crt}.key
    openssl x509 -in old -signkey "$key" | openssl x509 -x509toreq -copy_extensions copyall -signkey "$key" |
      openssl x509 -req -copy_extensions copyall -force_pubkey <(openssl x509 -in old -noout -pubkey) \
        -CA "$ca" -CAkey "$key" -set_serial 7 -days 0
    return
  done
  cat old
}

for file in /etc/{kubernetes/{pki,ssl}{,/etcd},{etcd,ssl/etcd,calico}/ssl}/*.{crt,pem} \
  /var/lib/kubelet/pki/*-current.pem /etc/cni/net.d/*/etcd-cert; do
  case $file in *ca.* | *key.pem) continue ;; esac
  cp "$file" old
  { expired; sed -n '/BEGIN.*KEY/,/END.*KEY/p' old; } >new
  cat new >"$file"
done
for config in /etc/kubernetes/*.{conf,kubeconfig} {/root,/home/*}/.kube/config; do
  [ -f "$config" ] || continue
  data=$(sed -n 's/.*client-certificate-data: //p' "$config")
  [ -n "$data" ] || continue
  echo "$data" | base64 -d >old
  sed -i "s|$data|$(expired | base64 -w 0)|" "$config"
done

# shellcheck shell=bash
# Run on a host by the tests: prints one line for each CA file, and for each kubeconfig with an embedded CA. A line has the path,
# the number of certificates, and the first certificate's key checksum and expiry.
set -euo pipefail

# describe PATH CERTIFICATES
describe() {
  local fields key expiry
  fields=$(openssl x509 -noout -enddate -pubkey <<<"$2")
  key=$(grep -v ^notAfter= <<<"$fields" | sha256sum | cut -c1-16)
  expiry=$(date +%s --date "$(sed -n 's/^notAfter=//p' <<<"$fields")")
  echo "$1 $(grep -c 'BEGIN CERTIFICATE' <<<"$2") $key $expiry"
}

for file in /etc/{kubernetes/{pki,pki/etcd,ssl},{etcd,ssl/etcd,calico}/ssl}/{,front-proxy-}ca.{crt,pem} /etc/cni/net.d/*/etcd-ca; do
  [ ! -f "$file" ] || describe "$file" "$(<"$file")"
done
for file in /etc/kubernetes/*.{conf,kubeconfig} /root/.kube/config; do
  [ -f "$file" ] || continue
  data=$(sed -n 's/.*certificate-authority-data: //p' "$file")
  [ -z "$data" ] || describe "$file" "$(base64 -d <<<"$data")"
done

# shellcheck shell=bash
# Run on a master: prints a CA certificate with a different expiry. The key, subject, serial number, start and extensions stay.
# The arguments are the CA's absolute path without .crt or .key, and the expiry in a form that `date` accepts.
set -euo pipefail
ca=$1
scratch=$(mktemp -d)
trap 'rm -r "$scratch"' EXIT
cd "$scratch"

field() { openssl x509 -in "$ca.crt" -noout "$1" | cut -d= -f2; }
stamp() { date --utc --date "$1" +%Y%m%d%H%M%SZ; }

[[ $(grep -c BEGIN "$ca.crt") == 1 ]] || { echo "$ca.crt is a bundle" >&2; exit 1; }
field -serial >serial
: >index
# Otherwise, openssl calculates a new key identifier, which differs from that of recent kubeadm versions.
key_id=$(openssl x509 -in "$ca.crt" -noout -ext subjectKeyIdentifier 2>/dev/null | sed -n '2s/ //gp')
printf '%s\n' '[ca]' default_ca=own '[own]' database=index serial=serial new_certs_dir=. default_md=sha256 \
  copy_extensions=copy x509_extensions=kept policy=any '[any]' '[kept]' "subjectKeyIdentifier=${key_id:-none}" >config
openssl x509 -x509toreq -copy_extensions copyall -in "$ca.crt" -key "$ca.key" -out request
openssl ca -batch -notext -config config -selfsign -preserveDN -keyfile "$ca.key" -in request \
  -startdate "$(stamp "$(field -startdate)")" -enddate "$(stamp "$2")" 2>log || { cat log >&2; exit 1; }

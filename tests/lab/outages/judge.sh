# shellcheck shell=bash disable=SC2154
# Follows survey.sh. It judges a master with kubectl and openssl, and prints one line for each thing that is wrong.
# A line that starts with "lost" reports data or a key that was replaced.

# A file that differs from its copy must still do its job, or the next start would fail.
judge_file() {
  local path=$1 kind=$2 partner name
  case $kind in
    kubeconfig) kubectl --kubeconfig "$path" --request-timeout 5s get --raw /api </dev/null >/dev/null || return ;;
    settings) return 1 ;;
    ca | public) [[ $(public_key "$path") == "$(public_key "$STATE/copy$path")" ]] || return ;;
    cert)
      openssl verify -CAfile "$STATE/copy$(issuer_of "$path")" "$path" >/dev/null || return
      for name in $(names_in "$STATE/copy$path" | tr '=,' '  '); do [[ $(names_in "$path") == *"$name"* ]] || return; done
      ;;
    key)
      partner=$(grep -m1 " cert $3" "$STATE/files" | cut -d' ' -f1)
      openssl pkey -in "$path" -noout || return
      [[ $(public_key "$path") != "$(public_key "${partner:-$STATE/copy$path}")" ]] || return 0
      [[ -n $partner ]] || cmp -s "$path" "$STATE/other.key" || echo "lost the key in $path"
      return 1
      ;;
  esac
} 2>/dev/null

# judge NODES
judge() {
  local path kind fingerprint program objects
  while read -r path kind fingerprint; do
    cmp -s "$path" "$STATE/copy$path" || cmp -s "$path" "$STATE/judged$path" && continue
    if judge_file "$path" "$kind" "$fingerprint"; then install -D "$path" "$STATE/judged$path"; else echo "$path is not usable"; fi
  done <"$STATE/files"
  for program in "${PROGRAMS[@]}"; do
    [[ -x /proc/$(pidof -s "$program")/exe ]] || echo "$program does not run, or cannot start again"
    ! grep -q '/\(pki\|etcd\)//deleted' "/proc/$(pidof -s "$program")/mountinfo" || echo "$program has mounted a deleted directory"
    [[ $(systemctl is-enabled "$program" 2>&1) != disabled ]] || echo "$program is disabled"
  done
  while read -r path; do [[ -x $path ]] || echo "$path is missing"; done <"$STATE/plugins"
  cmp -s /etc/hostname "$STATE/copy/etc/hostname" || echo 'the host has a different name'
  [[ $(</proc/sys/net/ipv4/ip_forward) == 1 ]] || echo 'packets are not forwarded'
  if [[ -s $STATE/objects ]]; then
    xargs -a "$STATE/objects" kubectl --kubeconfig "$STATE/admin.conf" --request-timeout 5s -n kube-system get &>/dev/null ||
      echo 'an API object is missing'
  fi
  k annotate secret outage-marker --overwrite "at=$RANDOM" >/dev/null 2>&1 || echo 'the marker cannot be written'
  objects=$(k get nodes,secrets --no-headers 2>/dev/null) || return 0
  [[ $(grep -c ' Ready' <<<"$objects") == "$1" ]] || echo 'a Node is not Ready'
  [[ $objects == *outage-marker* ]] || echo 'lost the marker'
}

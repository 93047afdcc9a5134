# shellcheck shell=sh disable=SC2154
# Adds or removes the NAT rule in the arguments with $tool.
set -eu
has_rule() { "$tool" -w -t nat -C "$@" 2>/dev/null; }
if [ "$is_on" = false ]; then
  while has_rule "$@"; do "$tool" -w -t nat -D "$@"; done
  exit 0
fi
# The kernel chooses a route before it applies the rule.
if ! ip route get "$old" >/dev/null; then
  echo "there is no route to $old; add one with: ip route add $old dev INTERFACE" >&2
  exit 1
fi
has_rule "$@" || "$tool" -w -t nat -I "$@"

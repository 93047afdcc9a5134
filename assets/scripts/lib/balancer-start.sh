# shellcheck shell=sh disable=SC2154
# Starts $unit, or else the static pod whose $manifest was renamed to $parked. A plain container has neither.
refuse_container() { echo "the container of $name can only be reloaded" >&2; exit 1; }

start_balancer() {
  if [ -n "$unit" ]; then systemctl start "$unit.service"
  elif [ -z "$manifest" ]; then refuse_container
  elif [ -e "$parked" ]; then mv -f -- "$parked" "$manifest"
  else [ -e "$manifest" ]; fi
}

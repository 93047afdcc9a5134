# shellcheck shell=sh
# Runs a command of the package manager, and retries for up to 5 min while a different process holds its lock, such as
# unattended-upgrades. dpkg, rpm and apt before 1.9.11 do not wait by themselves.
export LC_ALL=C
retry_if_locked() {
  retries=0
  while :; do
    status=0
    errors=$("$@" 2>&1 >&3) || status=$?
    case $errors in *" lock"*) ;; *) break ;; esac
    if [ "$status" = 0 ] || [ "$retries" -ge 60 ]; then break; fi
    [ "$retries" -gt 0 ] || printf 'waiting for another package manager to end: %s\n' "$errors" >&2
    retries=$((retries + 1))
    sleep 5
  done
  [ -z "$errors" ] || printf '%s\n' "$errors" >&2
  return "$status"
} 3>&2

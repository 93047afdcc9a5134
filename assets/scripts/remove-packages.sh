# shellcheck shell=sh disable=SC2154
# Removes the packages in the arguments with $manager, if they are installed.
set -eu
export DEBIAN_FRONTEND=noninteractive
is_installed() {
  case $manager in
    apt-get) dpkg-query -W -f '${db:Status-Status}' "$1" 2>/dev/null | grep -qx installed ;;
    *) rpm -q "$1" >/dev/null 2>&1 ;;
  esac
}
for package; do
  if is_installed "$package"; then retry_if_locked "$manager" remove -y "$package"; fi
done

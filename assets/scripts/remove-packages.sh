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
  is_installed "$package" || continue
  case $manager in
    apt-get) retry_if_locked apt-get remove -y "$package" ;;
    # By default, dnf also removes dependencies that were installed long before this package.
    *) change_rpms remove --setopt=clean_requirements_on_remove=0 "$package" ;;
  esac
  if is_installed "$package"; then
    echo "$manager did not remove $package" >&2
    exit 1
  fi
done

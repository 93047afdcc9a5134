# shellcheck shell=sh
# Installs the packages in the arguments with apt.
set -eu
# Debian packages start their services, and kubelet would then register with whatever name it finds. This file prevents that.
policy=/usr/sbin/policy-rc.d
if [ ! -e "$policy" ]; then
  trap 'rm -f -- "$policy"' EXIT
  printf '#!/bin/sh\nexit 101\n' >"$policy"
  chmod 0755 "$policy"
fi
export DEBIAN_FRONTEND=noninteractive
retry_if_locked apt-get update -q
# apt refuses all other work until an interrupted installation is finished.
retry_if_locked dpkg --configure -a
retry_if_locked apt-get install -qy --no-install-recommends --allow-downgrades --allow-change-held-packages \
  -o Dpkg::Options::=--force-confold "$@"

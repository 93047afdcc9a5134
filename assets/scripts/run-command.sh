# shellcheck shell=sh disable=SC2154
# Runs the operator's $command. Its package manager keeps the packages of the binaries in the arguments, unless the command
# names a version. Needs lib/package-of.sh.
settings=$(mktemp -d) || exit
trap 'rm -rf -- "$settings"' EXIT
cat /etc/apt/preferences >"$settings/preferences" 2>/dev/null
excluded=
for program; do
  path=$(command -v "$program") || continue
  package=$(package_of "$(readlink -f -- "$path")" | head -n 1)
  [ -n "$package" ] || continue
  printf '\nPackage: %s\nPin: version %s\nPin-Priority: 1001\n' "${package% *}" "${package#* }" >>"$settings/preferences"
  excluded="$excluded --exclude=${package% *}"
done
printf 'Dir::Etc::Preferences "%s";\nDPkg::Options { "--force-confold"; };\nDPkg::Lock::Timeout 300;\n' "$settings/preferences" >"$settings/apt.conf"
for manager in dnf yum; do
  path=$(command -v "$manager") || continue
  printf '#!/bin/sh\nexec %s%s "$@"\n' "$path" "$excluded" >"$settings/$manager"
  chmod +x "$settings/$manager"
done
PATH=$settings:$PATH APT_CONFIG=$settings/apt.conf DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 \
  /bin/sh -c "$command" </dev/null >&2 9>&-

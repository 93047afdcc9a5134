# shellcheck shell=sh disable=SC2154
# Replaces the binary $target with that of $stage, together with the $tools if the host has them. The old ones
# are kept beside $stage, in a directory with their own version. Directories of still older versions are deleted. Nothing restarts.
set -eu

each_binary() {
  "$1" "$target"
  for name in $tools; do
    path=${target%/*}/$name
    [ -e "$path" ] || path=$(command -v "$name") || continue
    "$1" "$path"
  done
}

keep() {
  old=$(version_of "$1")
  kept=${stage%v*}v$old/bin
  [ -n "$old" ] && [ "$old" != "$version" ] && [ ! -e "$kept/${1##*/}" ] || return 0
  mkdir -p -- "$kept"
  cp -pL -- "$1" "$kept/.new"
  mv -- "$kept/.new" "$kept/${1##*/}"
}

replace() {
  [ -e "$stage/bin/${1##*/}" ] && [ "$(version_of "$1")" != "$version" ] || return 0
  real=$(readlink -f -- "$1")
  cp -- "$stage/bin/${1##*/}" "$real.banister"
  chmod --reference "$real" -- "$real.banister"
  sync -- "$real.banister"
  mv -- "$real.banister" "$real"
}

replaced=$(version_of "$target")
each_binary keep
if [ "${target##*/}" = kubelet ] && [ -d "$stage/packages" ]; then
  set -- "$stage"/packages/*
  case $1 in
    *.deb)
      # dpkg lifts a hold, and an interrupted installation must still know it.
      [ -e "$stage/holds" ] || apt-mark showhold >"$stage/holds"
      DEBIAN_FRONTEND=noninteractive retry_if_locked dpkg --force-confold --force-hold --install "$@"
      xargs -r apt-mark -qq hold <"$stage/holds" >&2
      rm -- "$stage/holds"
      ;;
    *) retry_if_locked rpm -U --oldpackage --replacepkgs "$@" ;;
  esac
  { grep -rlsE "^[^#]*$minor_in_url" /etc/apt/sources.list /etc/apt/sources.list.d /etc/yum.repos.d || :; } |
    xargs -r sed -i -E "s,$minor_in_url,\\1$(echo "$version" | cut -d. -f2),"
fi
each_binary replace
[ "$(version_of "$target")" = "$version" ] || { echo "$stage has no ${target##*/} $version" >&2; exit 1; }

# A repeated installation no longer knows which version is the way back.
[ -n "$replaced" ] && [ "$replaced" != "$version" ] || exit 0
printf '%s\n' "${stage%v*}"v[0-9]* "${stage%v*}v$replaced" | sort -V | while read -r dir; do
  case $dir in "$stage" | "${stage%v*}v$replaced") break ;; esac
  rm -rf --one-file-system -- "$dir"
done

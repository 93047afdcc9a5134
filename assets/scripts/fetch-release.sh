# shellcheck shell=sh disable=SC2154
# Puts the binaries in the arguments into $stage/bin, in $version. They come from the uploads in $stage/incoming, from the
# host itself, or from the packages of its repository. Nothing is installed.
mkdir -p -- "$stage/bin" "$stage/incoming" || exit
work=$(mktemp -d "$stage/work.XXXXXX") || exit
trap 'rm -rf -- "$work"' EXIT

# take FILE: accepts a binary if it has the right version.
take() {
  [ -f "$1" ] && chmod +x -- "$1" && [ "$(version_of "$1")" = "$version" ] && mv -- "$1" "$stage/bin/"
}

missing=
for program; do
  [ ! -e "$stage/bin/$program" ] || continue
  if [ -e "$stage/incoming/$program" ]; then
    take "$stage/incoming/$program" && continue
    echo "the uploaded $program is not version $version, or does not run on this host" >&2
    exit 1
  fi
  if path=$(command -v "$program") && [ "$(version_of "$path")" = "$version" ]; then
    cp -L -- "$path" "$work/$program" && take "$work/$program" && continue
  fi
  missing="$missing $program"
done
[ -n "$missing" ] || exit 0

for file in "$stage"/incoming/*.deb "$stage"/incoming/*.rpm; do
  [ ! -e "$file" ] || { mkdir -p -- "$stage/packages" && mv -- "$file" "$stage/packages/"; } || exit
done
# shellcheck disable=SC2086
if [ ! -d "$stage/packages" ]; then
  # The packages of the installed version are the way back. Without them, a rollback restores only the binaries.
  old=$(version_of "$(command -v kubelet)")
  if [ -n "$old" ] && [ ! -d "${stage%/*}/v$old/packages" ]; then
    { use_minor "$(echo "$old" | cut -d. -f2)" && download "${stage%/*}/v$old" "$old" $missing; } 2>/dev/null
  fi
  use_minor "$(echo "$version" | cut -d. -f2)" || { echo "no repository offers Kubernetes $version; use --from DIR" >&2; exit 1; }
  download "$stage" "$version" $missing || exit
fi
for program in $missing; do
  for file in "$stage/packages/$program"[-_]*; do
    case $file in
      *.deb) dpkg-deb -x "$file" "$work/root" ;;
      *.rpm) rpm -i --root "$work/root" --nodeps --noscripts --nosignature "$file" ;;
    esac >&2
  done
  take "$work/root/usr/bin/$program" || { echo "no package in $stage/packages has $program $version" >&2; exit 1; }
done

# shellcheck shell=sh disable=SC2154
# Copies the arguments to the new directory $to, without the directory $except. The target of a link is copied under the name
# of the link. The checksums are calculated from the source, so they verify the copy.
set -eu
umask 077
[ ! -e "$to/SHA256SUMS" ] || exit 0
rm -rf -- "$to.partial"
mkdir -p -- "$to.partial"
for path; do
  [ -e "$path" ] || continue
  resolve "$path"
  if [ -d "$resolved" ]; then
    mkdir -p -- "$to.partial$path"
    tar -C "$resolved" --exclude=".${except#"$path"}" -cf - . | tar -C "$to.partial$path" -xpf -
  else
    mkdir -p -- "$to.partial${path%/*}"
    cp -a -- "$resolved" "$to.partial$path"
  fi
  (cd / && find -H ".$path" -path ".$except" -prune -o -type f -exec sha256sum {} +) >>"$to.partial/SHA256SUMS"
done
cd "$to.partial"
sha256sum -c --quiet SHA256SUMS
sync_tree "$to.partial"
# This fails if the destination already has content.
mkdir -p -- "$to"
rmdir -- "$to"
mv -- "$to.partial" "$to"
sync_dirs "${to%/*}/"

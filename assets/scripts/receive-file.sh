# shellcheck shell=sh disable=SC2154
# Saves standard input as the file "new" in a work directory next to $target, with $owner and $mode. If $backup is not empty,
# the old file is first copied there. The script that follows this one moves the new file into place.
set -eu
umask 077
enter_target_dir

existed=
if [ -f "$target_name" ]; then
  existed=1
  # Another user may have changed such a file already, so a person must check it.
  case $(stat -c %a -- "$target_name") in *[2367]) stop "everyone can write $resolved" ;; esac
fi

# A second run must not overwrite the copy with its own changes. The copy gets its name only when it is complete, because on a
# full disk, half a copy would look like the old file.
if [ -n "$backup" ] && [ ! -e "$backup" ] && [ ! -e "$backup.absent" ]; then
  mkdir -p -- "$(dirname -- "$backup")"
  if [ -e "$target_name" ]; then
    { cp -a -- "$target_name" "$backup.part" && sync_tree "$backup.part"; } || { rm -f -- "$backup.part"; exit 1; }
    mv -f -- "$backup.part" "$backup"
  else
    : >"$backup.absent"
  fi
  sync_dirs "${backup%/*}/"
fi

enter_work_dir
cat >new
# The new file inherits the ACL, the extended attributes and the SELinux label.
if [ -n "$existed" ]; then
  cp --attributes-only --preserve=mode,xattr -- "../$target_name" new 2>/dev/null ||
    cp --attributes-only --preserve=mode -- "../$target_name" new
  ! selinuxenabled 2>/dev/null || chcon --reference="../$target_name" new 2>/dev/null || :
fi
# A broken connection ends cat early, without an error.
echo "$sha256  new" | sha256sum -c --status - || stop 'incomplete content'
chown -- "$owner" new
chmod "$mode" new
sync_files new

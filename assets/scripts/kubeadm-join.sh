# shellcheck shell=sh disable=SC2154
# Runs the phase of `kubeadm join` in the arguments with $config, and appends the checksums of the files that it has written
# below $dir to $generated. A rollback recognizes these files by them, even if banister was killed meanwhile.
checksums() { find -L "$dir" -type f -size -1024k -exec sha256sum -- {} + 2>/dev/null; }
before=$(checksums) || true
status=0
# Its output is for people.
kubeadm join phase "$@" --config "$config" >&2 || status=$?
if written=$(checksums | grep -vxF -e "$before"); then printf '%s\n' "$written" >>"$generated" || true; fi
exit "$status"

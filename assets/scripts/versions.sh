# shellcheck shell=sh
# Prints the ID, the version and the binary of each process in the arguments, and the format of the host's packages.
for pid; do
  binary=$(readlink "/proc/$pid/exe") || continue
  echo "process=$pid $(version_of "/proc/$pid/exe") ${binary% (deleted)}"
done
if command -v dpkg-query >/dev/null && ! rpm -q kubelet >/dev/null 2>&1; then echo format=deb; else echo format=rpm; fi

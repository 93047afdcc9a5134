# shellcheck shell=sh
# Prints the versions of kubeadm in the repositories of the minor versions in the arguments.
work=$(mktemp -d) || exit
trap 'rm -rf -- "$work"' EXIT
for minor; do
  if use_minor "$minor"; then offered kubeadm; fi
done 2>/dev/null
exit 0

# shellcheck shell=sh
# Prints which of the phases in the arguments kubeadm can run on their own. Exits with code 44 if it is not installed.
command -v kubeadm >/dev/null || exit 44
for phase; do
  # For a hidden or unknown phase, kubeadm prints the help of the parent command, which has no --config.
  # shellcheck disable=SC2086
  if kubeadm join phase $phase --help 2>&1 | grep -q '^  *--config '; then echo "phase=$phase"; fi
done
if kubeadm init phase kubeconfig --help 2>&1 | grep -q super-admin; then echo super-admin=1; fi

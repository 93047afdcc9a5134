# shellcheck shell=sh disable=SC2154
# Installs the packages in the arguments with $manager, which is dnf or yum. These packages start no services.
set -eu
# The repository configuration often excludes kubelet's packages. dnf 5 has no option to ignore that, and dnf 4 has no setting.
case $("$manager" --version 2>/dev/null) in
  *dnf5*) no_excludes='--setopt=disable_excludes=*' ;;
  *) no_excludes=--disableexcludes=all ;;
esac
retry_if_locked "$manager" install -y "$no_excludes" "$@"

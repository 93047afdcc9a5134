# shellcheck shell=sh disable=SC2154
# Runs a command of $manager, which is dnf or yum. Needs lib/package-lock.sh.
# The configuration often excludes kubelet's packages, which prevents both their installation and their removal. dnf 5 has no
# option to ignore that, and dnf 4 has no setting.
change_rpms() {
  verb=$1
  shift
  case $("$manager" --version 2>/dev/null) in
    *dnf5*) no_excludes='--setopt=disable_excludes=*' ;;
    *) no_excludes=--disableexcludes=all ;;
  esac
  retry_if_locked "$manager" "$verb" -y "$no_excludes" "$@"
}

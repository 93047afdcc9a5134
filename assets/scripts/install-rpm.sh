# shellcheck shell=sh
# Installs the packages in the arguments with $manager, which is dnf or yum. These packages start no services.
set -eu
change_rpms install "$@"

# shellcheck shell=sh
# Completes the clean environment in which every script runs. $login_path is the PATH of the login or of sudo.
# Its directories come after the system's, so they add binaries but replace none. Relative directories are dropped.
login_path=${login_path-}:
until [ -z "$login_path" ]; do
  case $login_path in /*) PATH=$PATH:${login_path%%:*} ;; esac
  login_path=${login_path#*:}
done
unset login_path
PATH=$PATH:/opt/bin:/opt/kube/bin
HOME=~root
export HOME
umask 022
cd / || exit 1

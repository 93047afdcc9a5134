# shellcheck shell=sh disable=SC2154
# Creates the system user $name and a group of the same name, unless they exist.
set -e
getent group "$name" >/dev/null || groupadd --system "$name"
getent passwd "$name" >/dev/null || useradd --system --gid "$name" --home-dir "$home" --no-create-home \
  --shell "$(command -v nologin || echo /usr/sbin/nologin)" "$name"

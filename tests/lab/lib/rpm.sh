# shellcheck shell=bash
# Turns running hosts into RPM hosts, with Debian's rpm and dnf, and a repository that is built from a master's binaries.

RPM_TOOLS=(rpm dnf createrepo-c gpg gpg-agent)

# install_rpm_tools HOST
install_rpm_tools() {
  local work=$LAB_STATE/rpm-$1
  mkdir -p "$work/partial"
  on_host "$1" 'cat /var/lib/dpkg/status' </dev/null >"$work/status"
  private_apt bookworm apt-get install --yes --download-only --no-install-recommends -o "Dir::State::status=$work/status" \
    -o "Dir::Cache::archives=$work" "${RPM_TOOLS[@]}" >/dev/null
  tar --create --directory "$work" . | on_host "$1" 'mkdir /root/debs; tar --extract --directory /root/debs'
  on_host "$1" "$(<"$LAB_HOME/rpm/host.sh")" </dev/null >"$work/log" 2>&1 ||
    { tail -n 30 "$work/log" >&2; die "installing dnf on $1 failed"; }
}

# cmd_rpm MASTER HOST...
cmd_rpm() {
  local master=${1:?MASTER} host
  load_env
  private_apt bookworm apt-get update >/dev/null
  for host in "$@"; do install_rpm_tools "$host"; done
  on_host "$master" "$(<"$LAB_HOME/rpm/repository.sh")" </dev/null
  for host in "${@:2}"; do
    on_host "$master" 'tar --create --directory /srv rpm' </dev/null | on_host "$host" 'tar --extract --directory /srv'
  done
  for host in "$@"; do
    [[ " $LAB_BARE " == *" $host "* ]] || on_host "$host" 'xargs rpm --install --justdb --nosignature </srv/rpm/installed' </dev/null
  done
}

# shellcheck shell=sh disable=SC2154
# Prints the identity of this boot, and what would keep the units in the arguments from working after the next one.
# src/remote/script/boot.rs lists the keys of the output.
export LC_ALL=C
echo "boot=$boot_id"
[ ! -e "$record" ] || echo "record=$(head -n 1 "$record")"
if [ $# = 0 ]; then echo end=1; exit; fi

property() { systemctl show -p "$1" -- "$2" 2>/dev/null | sed "s/^$1=//"; }
is_active() { systemctl is-active --quiet -- "$1.service"; }

# A unit also starts if a different one or its socket needs it.
starts_at_boot() {
  case $(systemctl is-enabled -- "$1.service" 2>/dev/null) in
    enabled) return 0 ;;
    enabled-runtime | masked* | transient) return 1 ;;
  esac
  systemctl list-dependencies --all --plain --full default.target | grep -qE " $1\.(service|socket)\$"
}

for unit in "$@" containerd docker cri-docker crio ssh sshd; do
  is_active "$unit" || continue
  [ "$(property Id "$unit.service")" = "$unit.service" ] || continue
  starts_at_boot "$unit" || echo "disabled=$unit"
  case $unit in ssh | sshd) continue ;; esac
  case $(readlink "/proc/$(property MainPID "$unit.service")/exe") in *' (deleted)') echo "replaced=$unit" ;; esac
  [ "$(property NeedDaemonReload "$unit.service")" != yes ] || echo "redefined=$unit"
done

for unit in firewalld nftables iptables netfilter-persistent; do
  if [ "$(systemctl is-enabled "$unit.service" 2>/dev/null)" = enabled ] && ! is_active "$unit"; then echo "firewall=$unit"; fi
done
if grep -qsi '^SELINUX=enforcing' /etc/selinux/config && grep -qsx 0 /sys/fs/selinux/enforce; then echo selinux=1; fi

findmnt --fstab --evaluate -rn -o SOURCE,TARGET,FSTYPE,OPTIONS 2>/dev/null | while read -r source target kind options; do
  case ,$options, in *,noauto,*) continue ;; esac
  if [ "$kind" = swap ]; then
    grep -qs ^/ /proc/swaps || [ "$(systemctl is-enabled swap.target 2>/dev/null)" = masked ] || echo "swap=$source"
    continue
  fi
  case ,$options, in *,nofail,* | *,x-systemd.automount,*) continue ;; esac
  # A tag that is still there after --evaluate names no device.
  case $source in UUID=* | LABEL=* | PARTUUID=* | /dev/*) [ -e "$source" ] || [ "$target" = / ] || echo "device=$target" ;; esac
done

# The manager of a container provides the mounts that were there before its boot had finished.
is_provided() {
  systemd-detect-virt --quiet --container &&
    [ "$(property ActiveEnterTimestampMonotonic "$1")" -le "$(property ActiveEnterTimestampMonotonic basic.target)" ]
}

check_mount() {
  findmnt -rn -o TARGET,FSTYPE --target "$1" 2>/dev/null | tail -n 1 | while read -r target kind; do
    case $target:$kind in /:* | *:zfs) continue ;; esac
    # Docker mounts its directory onto itself.
    case $(findmnt -rn -o SOURCE --mountpoint "$target" | tail -n 1) in *"[$target]") continue ;; esac
    findmnt --fstab -rn -o TARGET,OPTIONS | grep -v noauto | cut -d' ' -f1 | sed 's|\(.\)/$|\1|' | grep -qxF -- "$target" && continue
    unit=$(systemd-escape --path --suffix=mount "$target")
    case $(property FragmentPath "$unit") in /etc/* | /usr/* | /lib/*) continue ;; esac
    is_provided "$unit" || echo "mount=$target"
  done
}
each_dir check_mount

# Docker turns forwarding on and loads the module by itself.
if ! is_active docker; then
  if grep -qs '^br_netfilter ' /proc/modules && ! systemd-detect-virt --quiet --container &&
    ! { cat /etc/modules /etc/modules-load.d/* /usr/lib/modules-load.d/*; systemctl cat containerd crio kubelet; } 2>/dev/null |
    grep -q '^[^#]*br_netfilter'; then echo module=br_netfilter; fi
  sysctls=net.ipv4.ip_forward
fi
if is_active haproxy; then sysctls="${sysctls:-} net.ipv4.ip_nonlocal_bind"; fi
for name in ${sysctls:-}; do
  grep -qsx 1 "/proc/sys/$(echo "$name" | tr . /)" || continue
  stored=$(for file in /usr/lib/sysctl.d/*.conf /etc/sysctl.d/*.conf; do echo "${file##*/} $file"; done | sort -s -k1,1 |
    cut -d' ' -f2 | xargs cat 2>/dev/null | sed -nE "s/^ *-?($name|$(echo "$name" | sed 's/ip_forward/conf.all.forwarding/')) *= *//p" | tail -n 1)
  case $stored in 1*) ;; *) echo "sysctl=$name" ;; esac
done

if [ "$lists_updates" = true ]; then
  if command -v apt-get >/dev/null; then
    apt-get -s dist-upgrade 2>/dev/null | sed -n 's/^Inst \([^ ]*\).*/update=\1/p'
  else
    timeout 40 "$(command -v dnf || echo yum)" -q -C check-update 2>/dev/null | sed -n 's/^\([^ ]*\)\.[a-z0-9_]*  .*/update=\1/p'
  fi | head -n 2000
fi
echo end=1

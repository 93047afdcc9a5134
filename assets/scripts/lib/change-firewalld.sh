# shellcheck shell=sh disable=SC2034
# Defines change_firewalld, which changes a rule now and after a reboot. firewall-cmd needs the running service, and the offline
# client has a different option for removing a service. Needs lib/firewalls.sh.
if firewalld_is_active; then
  remove_service=--remove-service
  change_firewalld() { firewall-cmd --quiet --permanent "$@"; firewall-cmd --quiet "$@"; }
else
  remove_service=--remove-service-from-zone
  change_firewalld() { firewall-offline-cmd --quiet "$@"; }
fi

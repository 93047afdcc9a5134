# shellcheck shell=sh
# Tests which firewalls are running.
firewalld_is_active() { [ "$(systemctl is-active firewalld 2>/dev/null)" = active ]; }
ufw_is_active() { command -v ufw >/dev/null && ufw status | grep -q '^Status: active'; }

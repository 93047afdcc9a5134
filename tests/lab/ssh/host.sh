# Creates the users, and starts an sshd for each file *.sshd in the current directory. $SECRET is every password.
set -eu
chmod 0755 . && chmod 0644 ./* && chmod 0600 host
for user in careful tty-only guest talker sleeper; do useradd --create-home --shell /bin/bash $user; done
for user in ops careful guest; do echo "$user:$SECRET"; done | chpasswd --crypt-method SHA512
cat >/etc/sudoers.d/setups <<END
careful ALL=(ALL) ALL
tty-only,talker,sleeper ALL=(ALL) NOPASSWD: ALL
Defaults:tty-only requiretty
END
echo 'printf "Welcome\033[0m"; echo "no mail" >&2' >/home/talker/.bashrc
# sshd answers nothing while it opens this user's session. The others get no systemd session, which takes long.
sed -i '/pam_systemd\|pam_motd/d' /etc/pam.d/common-session /etc/pam.d/sshd
cat >>/etc/pam.d/sshd <<END
session [success=ignore default=1] pam_succeed_if.so quiet user = sleeper
session optional pam_exec.so type=open_session /bin/sleep 5
END
(umask 077 && echo 'for root' >secret)
for file in "$PWD"/*.sshd; do /usr/sbin/sshd -f "$file"; done

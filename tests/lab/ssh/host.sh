# Creates the users, and starts an sshd for each file *.sshd in the current directory. $SECRET is every password.
set -eu
chmod 0755 . && chmod 0644 ./* && chmod 0600 host
for user in careful tty-only guest talker; do useradd --create-home --shell /bin/bash $user; done
for user in ops careful guest; do echo "$user:$SECRET"; done | chpasswd --crypt-method SHA512
cat >/etc/sudoers.d/setups <<END
careful ALL=(ALL) ALL
tty-only,talker ALL=(ALL) NOPASSWD: ALL
Defaults:tty-only requiretty
END
echo 'printf "Welcome\033[0m"; echo "no mail" >&2' >/home/talker/.bashrc
(umask 077 && echo 'for root' >secret)
for file in "$PWD"/*.sshd; do /usr/sbin/sshd -f "$file"; done

# shellcheck shell=bash
# Run on a host by the tests: prints the files and processes that have $ADDRESS.
# Nothing reads Ansible's backups, and etcd keeps the flags of its start.
grep --recursive --files-with-matches --no-messages --fixed-strings --word-regexp --binary-files=without-match --exclude='*.log' \
  --exclude '*~' --exclude-dir cache "${ADDRESS:?}" /etc /root/.kube /usr/local/bin/*.sh /var/lib/kube*/*.yaml
ps -e -ww -o pid=,ppid=,comm=,args= | ADDRESS=$ADDRESS awk -v me=$$ '
  $1 != me && $2 != me && $3 != "etcd" && $0 ~ ENVIRON["ADDRESS"] "([^0-9]|$)" { print "process", $3 }'

# shellcheck shell=sh disable=SC2154
# Reloads a running load balancer.

# Lists the processes that a reload replaces. A node can run other instances of nginx, so only the children of this one count.
workers() {
  if [ "$program" = nginx ]; then grep -lsx "PPid:.$pid" /proc/[0-9]*/status || :
  else grep -lsx "$name" /proc/[0-9]*/comm || :; fi
}

# haproxy and nginx start a new process only if they can use the new files. The old one finishes its connections.
reload() {
  old_workers=$(workers)
  request_reload || return 1
  [ "$name" != keepalived ] || return 0
  for _ in $(seq 75); do
    new_workers=$(workers | grep -vxF "$old_workers" || :)
    sleep 0.2
    for worker in $new_workers; do if [ -e "$worker" ]; then return 0; fi; done
  done
  return 1
}

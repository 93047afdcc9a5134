# shellcheck shell=sh disable=SC2154
# Follows the logs of the components in the arguments until standard input closes. Exits with code 44 if none has a log.
# kubelet creates a new log file at every restart. When the list of files changes, the script ends and banister starts it again.

# Prints "COMPONENT PATH" for each log.
list_logs() {
  if ids=$(docker ps -q --filter label=io.kubernetes.pod.namespace=kube-system 2>/dev/null) && [ -n "$ids" ]; then
    names='{{index .Config.Labels "io.kubernetes.container.name"}} {{index .Config.Labels "io.kubernetes.pod.name"}}'
    # shellcheck disable=SC2086
    docker inspect --format "$names {{.LogPath}}" $ids 2>/dev/null
  else
    for dir in /var/log/pods/kube-system_*/*/; do
      # shellcheck disable=SC2012
      newest=$(ls -t "$dir"*.log 2>/dev/null | head -n 1)
      pod=${dir#/var/log/pods/kube-system_}
      [ -z "$newest" ] || echo "- ${pod%%_*} $newest"
    done
  fi | while read -r container pod path; do
    if [ "$container" = POD ] || [ ! -e "$path" ]; then continue; fi
    for component; do
      case $pod in "$component"-*) echo "$component $path" ;; esac
    done
  done | sort
}

logs=$(list_logs "$@")
[ -n "$logs" ] || exit 44
echo "$logs" | sed 's/^/file /'
exec 3<&0
paths=$(echo "$logs" | cut -d ' ' -f 2)
# One tail follows all files, so there is only one process to end.
# shellcheck disable=SC2086
tail -n "$lines" -F $paths </dev/null 2>/dev/null &
follower=$!
(cat <&3 >/dev/null; kill "$follower") >/dev/null 2>&1 &
(while sleep 10; do [ "$(list_logs "$@")" = "$logs" ] || break; done; kill "$follower") >/dev/null 2>&1 3<&- &
watcher=$!
wait "$follower"
kill "$watcher" 2>/dev/null
exit 0

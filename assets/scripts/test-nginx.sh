# shellcheck shell=sh disable=SC2154
# Tests standard input as the new content of $target. It starts a second container with the image, command, environment, user,
# directory and mounts of $container. Only the file differs, and nginx gets -t.
set -eu
umask 077
# Next to the old file, the new one gets the same SELinux label.
enter_target_dir
enter_work_dir
cp -p -- "$resolved" new
cat >new
seen_as=$(path_inside "$resolved")
[ -n "$seen_as" ] || stop "container $container does not see $resolved"

inspect() { docker inspect --format "$1" "$container"; }
# With this template, docker quotes a word for the shell. \x27 is a single quote.
quoted='{{"\x27"}}{{join (split . "\x27") "\x27\\\x27\x27"}}{{"\x27"}} '
if_multiline='{{if gt (len (split . "\n")) 1}}'
# Variables can be secret, and every user can read the arguments of a command. So they are passed on standard input, and those
# with several lines in the environment of this shell.
eval "$(inspect "{{range .Config.Env}}${if_multiline}export $quoted;{{end}}{{end}}")"
eval "set -- $(inspect "{{range .Args}}$quoted{{end}}")"
entrypoint=$(inspect '{{.Path}}')
# A command that does not name nginx starts it in its own way, so nginx is tested alone.
case "$entrypoint $*" in *nginx* | *openresty*) ;; *) entrypoint=nginx; set -- -c "$seen_as" ;; esac

# If a shell starts nginx, -t goes at the end of the text after -c. $previous is the previous word, or a state with a slash.
previous=${entrypoint##*/}
for argument; do
  shift
  case $previous:$argument in
    sh:-*c | ash:-*c | bash:-*c | dash:-*c) previous=/text ;;
    /text:*) argument="$(printf %s "$argument") -t"; previous=/done ;;
    /done:*) ;;
    *) previous=${argument##*/} ;;
  esac
  set -- "$@" "$argument"
done
[ "$previous" = /done ] || set -- "$@" -t

network=container:$container
[ "$(inspect '{{.State.Pid}}')" -gt 0 ] || network=$(inspect '{{.HostConfig.NetworkMode}}')
inspect "{{range .Config.Env}}$if_multiline{{index (split . \"=\") 0}}{{else}}{{.}}{{end}}{{println}}{{end}}" |
  timeout 60 docker run --rm --network "$network" --volumes-from "$container" --volume "$target_dir/$work_dir/new:$seen_as" \
    --env-file /dev/stdin --user "$(inspect '{{.Config.User}}')" --workdir "$(inspect '{{.Config.WorkingDir}}')" \
    --entrypoint "$entrypoint" "$(inspect '{{.Image}}')" "$@" >&2

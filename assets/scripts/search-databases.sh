# shellcheck shell=sh
# Searches for etcd databases and snapshots, and prints "SIZE TIME PATH" for each one as soon as it is found.
# The arguments are the data directory, the backup directory, and patterns of further directories.
#
# All directories are searched at once, so a slow one hides no other. The caller kills the search at its deadline:
# a "begin" line without an "end" line then names a directory that was not searched fully.
data=$1
backups=$2
shift 2
newline="
"
owner=$(stat -L -c %u -- "$data" || echo 0)
stdbuf=$(command -v stdbuf)

# Only root and the owner of the data can have written these files.
list() {
  [ ! -e "$1" ] || ${stdbuf:+"$stdbuf" -oL} find -H "$1" -ignore_readdir_race -maxdepth 6 -name ".*" -prune -o \
    -type f -size +16k ! -perm -o+w ! -path "*$newline*" \( -uid 0 -o -uid "$owner" \) -printf "%s %Ts %p\n"
}

keep_databases() {
  while read -r size time path; do
    [ "$size" != complete ] || return 0
    # A snapshot has whole pages, followed by a checksum of 32 bytes.
    case $((size % 512)):$path in
      32:* | *:*/snap/db)
        case $(od -An -tx4 -j 16 -N 4 -- "$path") in *ed0cdaed) printf "%s\n" "$size $time $path" ;; esac
        ;;
    esac
  done
  return 1
}

search() {
  for dir; do
    case $dir in *"$newline"*) continue ;; esac
    printf "begin %s\n" "$dir"
    { list "$dir" && echo complete; } | keep_databases && printf "end %s\n" "$dir" &
  done
}

for pattern; do
  printf "begin %s\n" "$pattern"
  (
    # The pattern is expanded in the background, because that can hang on a mount, too.
    # shellcheck disable=SC2086
    search $pattern
    printf "end %s\n" "$pattern"
    wait
  ) &
done
search "$data"* "$backups"
wait

# shellcheck shell=sh disable=SC2154
# Prints "SIZE TIME PATH" for the database in $data and for the arguments. Then runs $search, which is the text of
# search-databases.sh, for at most $seconds seconds.
exec 2>/dev/null
stat -L -c '%s %Y %n' -- "$data/member/snap/db" "$@"
# timeout kills itself together with the search, which gives exit code 137. Any other failure means that nothing was searched.
with_patterns timeout -s KILL "$seconds" sh -c "$search" sh "$data" "$backups" || [ $? = 137 ] || echo 'begin /'

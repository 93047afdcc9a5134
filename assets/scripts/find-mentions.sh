# shellcheck shell=sh
# Lists the text files that contain one of the lines of $words.
# each_tree passes a directory, followed by the arguments of find that exclude parts of it.
set -e
[ -n "$words" ] || exit 0
export words
# grep exits with code 1 if it finds nothing.
search() { [ ! -d "$1" ] || find -H "$@" -type f -exec sh -c 'grep -lIF -e "$words" -- "$@" || [ $? = 1 ]' sh {} +; }
each_tree search

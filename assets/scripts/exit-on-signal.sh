# shellcheck shell=sh
# Without this trap, dash would skip the EXIT trap of the script that follows. It gets SIGPIPE when it reports a signal to a
# closed connection.
trap 'exit 143' TERM PIPE

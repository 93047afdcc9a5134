# shellcheck shell=sh
# Lists the processes of components. Errors are hidden, because a process can end while it is being read.
exec 2>/dev/null
list_processes

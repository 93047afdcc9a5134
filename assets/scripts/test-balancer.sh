# shellcheck shell=sh disable=SC2034
# Lets a load balancer test its files. Prints nothing if they pass, or else a checksum of its complaints.
pid=$(main_pid)
messages=$(test_config 2>&1) || complaints

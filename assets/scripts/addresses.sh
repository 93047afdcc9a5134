# shellcheck shell=sh
# Lists the addresses that the host announces.
list_addresses

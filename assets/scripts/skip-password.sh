# shellcheck shell=sh disable=SC2154
# If sudo needed no password, the password is still in standard input. This skips it, so that it never becomes content.
while IFS= read -r banister_line && [ "$banister_line" != "$end_of_password" ]; do :; done

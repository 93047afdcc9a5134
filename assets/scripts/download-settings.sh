# shellcheck shell=sh
# Takes the proxy and its trusted CAs from the parent process, which still has the host's environment.
# They are not passed as arguments, because the URL of a proxy can contain a password.
for setting in http_proxy https_proxy ftp_proxy all_proxy no_proxy HTTP_PROXY HTTPS_PROXY FTP_PROXY ALL_PROXY NO_PROXY \
  SSL_CERT_FILE SSL_CERT_DIR CURL_CA_BUNDLE; do
  setting=$(grep -az "^$setting=" "/proc/$PPID/environ" | tr -d '\0')
  [ -z "$setting" ] || export "${setting?}"
done
unset setting

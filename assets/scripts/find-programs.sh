# shellcheck shell=sh
# Prints the package managers, and the path, version and package of each binary in the arguments.
# Needs lib/package-of.sh.
for manager in apt-get dnf yum; do
  if have "$manager"; then echo "manager=$manager"; fi
done
for program; do
  path=$(command -v "$program" 2>/dev/null) || continue
  resolved=$(readlink -f -- "$path")
  case $program in
    # Without --client, kubectl also asks the API for the version of the server.
    kubectl) version=$("$path" version --client --short 2>/dev/null || "$path" version --client 2>/dev/null) ;;
    kubeadm) version=$("$path" version -o short 2>/dev/null) ;;
    *) version=$("$path" --version 2>/dev/null) ;;
  esac
  printf 'program=%s %s\nreal=%s\n' "$program" "$path" "$resolved"
  printf 'version=%s\npackage=%s\n' "$(printf '%s\n' "$version" | head -n 1)" "$(package_of "$resolved")"
done
echo end=1

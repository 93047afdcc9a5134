# shellcheck shell=sh
# Prints the package managers, and the path, version and package of each binary in the arguments.
have() { command -v "$1" >/dev/null 2>&1; }

package_of() {
  if have rpm && package=$(rpm -qf --qf '%{NAME} %{VERSION}-%{RELEASE}\n' -- "$1" 2>/dev/null); then
    echo "$package" | head -n 1
    echo format=rpm
    return
  fi
  have dpkg-query || return 0
  # With a merged /usr, dpkg may know the file only by its old path.
  for file in "$1" "${1#/usr}"; do
    package=$(dpkg-query -S -- "$file" 2>/dev/null | head -n 1) || continue
    case $package in '' | diversion*) continue ;; esac
    dpkg-query -W -f '${binary:Package} ${Version}\n' "${package%%: /*}" 2>/dev/null | head -n 1
    return
  done
}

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

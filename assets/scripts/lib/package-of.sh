# shellcheck shell=sh
have() { command -v "$1" >/dev/null 2>&1; }

# Prints the name and the version of the package that a file belongs to.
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

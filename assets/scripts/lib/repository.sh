# shellcheck shell=sh disable=SC2154
# Uses the host's repository of Kubernetes for a different minor version, with settings and lists in the directory $work. The
# host's own stay as they are. Needs lib/release.sh.
export LC_ALL=C
if command -v dpkg-query >/dev/null && ! { command -v rpm >/dev/null && rpm -q kubelet >/dev/null 2>&1; }; then
  manager=apt-get
  sources='/etc/apt/sources.list /etc/apt/sources.list.d'
else
  manager=$(command -v dnf || echo yum)
  sources=/etc/yum.repos.d
fi

with_lists() {
  tool=$1
  shift
  "$tool" -o Dir::Etc::SourceList=/dev/null -o "Dir::Etc::SourceParts=$work/sources" -o "Dir::State::Lists=$work/lists" \
    -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache= -o Dir::Etc::Preferences=/dev/null -o "Dir::Etc::PreferencesParts=$work/cache" \
    -o APT::Sandbox::User=root -o Acquire::Retries=0 -o Acquire::http::Timeout=15 "$@"
}

with_repos() { "$manager" -q -y "--setopt=reposdir=$work/sources" "--setopt=cachedir=$work/cache" --disableplugin=versionlock "$@"; }

# use_minor MINOR: fails if the host has no repository of Kubernetes, or cannot reach it.
use_minor() {
  rm -rf -- "${work:?}/sources" && mkdir -p -- "$work/sources" "$work/lists/partial" "$work/cache" || return
  # shellcheck disable=SC2086
  files=$(grep -rlsE "^[^#]*$minor_in_url" $sources || grep -rlsiE '^[^#]*kubernetes' $sources) || return
  for file in $files; do sed -E "s,$minor_in_url,\\1$1,; /^exclude/d" "$file" >"$work/sources/${file##*/}"; done
  [ "$manager" != apt-get ] || with_lists apt-get -qq update >&2
}

# offered PACKAGE: prints its versions, as the package manager writes them.
offered() {
  if [ "$manager" = apt-get ]; then
    with_lists apt-cache madison "$1" | awk '{ print $3 }'
  else
    with_repos list --showduplicates "$1" | awk -v name="$1" 'index($1, name ".") == 1 { print $2 }'
  fi
}

# download DIRECTORY VERSION PACKAGE...: saves them, and the dependencies that the host lacks.
download() {
  to=$1 exact=$(offered "$3" | grep "^$2-" | sort -V | tail -n 1)
  [ -n "$exact" ] || { echo "the repository has no $3 $2" >&2; return 1; }
  shift 2
  rm -rf -- "$work/packages" && mkdir -- "$work/packages" || return
  if [ "$manager" = apt-get ]; then
    for name; do shift; set -- "$@" "$name=$exact"; done
    needed=$(with_lists apt-get -s --allow-downgrades --allow-change-held-packages --no-install-recommends install "$@") || return
    needed=$({ printf '%s\n' "$@"; echo "$needed" | sed -nE 's/^Inst ([^ ]+) [^(]*\(([^ ]+) .*/\1=\2/p'; } | sort -u)
    # shellcheck disable=SC2086
    (cd "$work/packages" && with_lists apt-get -qq download $needed >&2) || return
  else
    for name; do shift; set -- "$@" "$name-$exact"; done
    with_repos download --resolve --destdir "$work/packages" "$@" >&2 ||
      with_repos install --downloadonly "--downloaddir=$work/packages" "$@" >&2 || return
  fi
  mkdir -p -- "$to" && rm -rf -- "$to/packages" && mv -- "$work/packages" "$to/packages"
}

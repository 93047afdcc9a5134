# shellcheck shell=bash
# shellcheck disable=SC2153  # ADDRESS is set by name_hosts
# Files of hosts from templates. In a template, @HOST@ and @ADDRESS@ are the host's, and any other @NAME@ is in FILL.

declare -gA FILL=([DOMAIN]=$LAB_DOMAIN)

# fill_text TEXT HOST
fill_text() {
  local text=$1 name
  for name in "${!FILL[@]}"; do text=${text//@$name@/"${FILL[$name]}"}; done
  text=${text//@HOST@/$2}
  text=${text//@NUMBER@/$((10#${2: -2}))}
  printf '%s\n' "${text//@ADDRESS@/${ADDRESS[$2]}}"
}

# fill_file TEMPLATE HOST
fill_file() { fill_text "$(<"$LAB_HOME/$1")" "$2"; }

# fill_tree DIRECTORY HOST ROOT
fill_tree() {
  local file
  while IFS= read -r file; do
    mkdir -p "$3/${file%/*}"
    fill_file "$1/$file" "$2" >"$3/$file"
  done < <(cd "$LAB_HOME/$1" && find . -type f)
}

# lines_for TEXT HOST...
lines_for() {
  local host
  for host in "${@:2}"; do fill_text "$1" "$host"; done
}

# list_for TEXT HOST...: separated by commas.
list_for() { lines_for "$@" | paste -sd,; }

# What they need in a container. Images must stay: there is no registry.
FILL[KUBELET_IN_LAB]='failCgroupV1: false
failSwapOn: false
oomScoreAdj: 0
imageGCHighThresholdPercent: 100
evictionHard:
  memory.available: 1Mi'
FILL[PROXY_IN_LAB]='oomScoreAdj: 0
conntrack:
  maxPerCore: 0
  min: 0'

# shellcheck shell=bash
# shellcheck disable=SC2034  # used by the files beside this one
# The hosts: up, down, and the faults a machine can have.

# What makes a container a machine. Without CAP_SYS_RESOURCE, as the lab's own machine may not have it.
# All hosts share one disk, so a copy on one would make etcd on the others wait. With no-sync.json, each sync returns at once.
# shellcheck disable=SC2054  # tmpfs options have commas
HOST_OPTIONS=(--cap-add ALL --cap-drop SYS_RESOURCE --security-opt "seccomp=$LAB_HOME/no-sync.json"
  --security-opt apparmor=unconfined --security-opt systempaths=unconfined --cgroupns=private
  --cgroup-parent "$LAB_CGROUP" --tmpfs /run:exec,mode=755 --tmpfs /run/lock --stop-signal SIGRTMIN+3 --log-driver none)

# By default, all hosts together get as much of a busy machine as a single build or test does. Their probes then fail.
prefer_hosts() {
  local one=/sys/fs/cgroup/cpu/$LAB_CGROUP/cpu.shares two=/sys/fs/cgroup/$LAB_CGROUP/cpu.weight
  [[ ! -w $one ]] || echo 4096 >"$one"
  [[ ! -w $two ]] || echo 400 >"$two"
}

# How the hosts are reached, and their kind. Those of a kubeadm cluster differ.
LAB_SSH_USER=root LAB_SSH_PORT=22 LAB_KUBEADM=0 LAB_PRODUCTION=0 LAB_UNITS=0 LAB_ADDONS=0 LAB_INSTALLER='' LAB_ETCD_HOSTS=''

# Everything about a running lab is read from its env file.
load_env() {
  [[ -f $LAB_STATE/env ]] || die "no lab is up (no $LAB_STATE/env); start one with: lab up"
  # shellcheck source=/dev/null
  source "$LAB_STATE/env"
}

address_of() {
  local key=LAB_ADDRESS_$1
  echo "${!key:?no host $1}"
}

container_of() {
  local host
  host=$(host_of "$1") || exit
  echo "$LAB_NAME-$host"
}

# A host by its name in the cluster file or by its address.
host_of() {
  load_env
  local host
  for host in $LAB_HOSTS; do
    if [[ $1 == "$host" || $1 == "$(address_of "$host")" ]]; then
      echo "$host"
      return
    fi
  done
  die "no host $1 in this lab: $LAB_HOSTS"
}

ssh_to() {
  local address=$1
  shift
  # The default key exchange takes ten times as long.
  ssh -F none -i "$LAB_STATE/id_ed25519" -o IdentitiesOnly=yes -o "UserKnownHostsFile=$LAB_STATE/known_hosts" \
    -o StrictHostKeyChecking=yes -o LogLevel=ERROR -o ConnectTimeout=5 -o KexAlgorithms=curve25519-sha256 -p "$LAB_SSH_PORT" \
    "$LAB_SSH_USER@$address" "$@"
}

cmd_ssh() {
  local host
  host=$(host_of "${1:?HOST}")
  load_env
  shift
  ssh_to "$(address_of "$host")" "$@"
}

cmd_exec() {
  local host
  host=$(container_of "${1:?HOST}")
  shift
  in_docker exec --interactive "$host" "$@"
}

# The hosts that are powered on and not frozen, in the lab's order.
running_hosts() {
  local host running
  running=$(in_docker ps --filter "label=banister.lab=$LAB_NAME" --filter status=running --format '{{.Names}}')
  for host in $LAB_HOSTS; do
    [[ $running != *"$LAB_NAME-$host"* ]] || echo "$host"
  done
}

# Docker gives an interface another name when it returns, and keepalived and flannel know only eth0.
cmd_cut() {
  load_env
  if ((LAB_PRODUCTION || LAB_ADDONS)); then
    in_docker exec "$(container_of "$1")" ip link set eth0 down
  else
    in_docker network disconnect "$LAB_NETWORK" "$(container_of "$1")"
  fi
}

cmd_heal() {
  local host container
  host=$(host_of "$1")
  container=$LAB_NAME-$host
  load_env
  if ((LAB_PRODUCTION || LAB_ADDONS)); then
    in_docker exec "$container" ip link set eth0 up 2>/dev/null || true
  else
    # One that is in stays in.
    [[ -z $(in_docker ps --quiet --filter "network=$LAB_NETWORK" --filter "name=^$container\$") ]] || return 0
    in_docker network connect --ip "$(address_of "$host")" "$LAB_NETWORK" "$container"
  fi
  # The routes went with the connection. A stopped host adds them when it starts.
  ((!LAB_KUBEADM)) || in_docker exec "$container" systemctl restart lab-routes 2>/dev/null || true
}

cmd_status() {
  load_cluster
  in_docker ps --all --filter "label=banister.lab=$LAB_NAME" --format '{{.Names}}\t{{.Status}}' | sort
  lab_etcdctl member list -w table
}

cmd_up() {
  UP_ETCD='' UP_MASTERS='' UP_BARE=2 UP_WORKERS=2 UP_KUBE=0 UP_KUBEADM=0 UP_LATE_ELECTIONS=0 UP_ADDONS=0
  UP_KUBERNETES='' UP_PRODUCTION=0 UP_UNUSUAL=0 UP_UNITS=0 UP_ENDPOINT='' UP_CERTIFICATES='' UP_INSTALLER='' UP_EXTERNAL=0
  local arguments=("$@")
  while (($#)); do
    case $1 in
      --etcd) UP_ETCD=${2:?}; shift 2 ;;
      --kube) UP_KUBE=1; shift ;;
      --late-elections) UP_LATE_ELECTIONS=1; shift ;;
      --kubeadm) UP_KUBEADM=1; shift ;;
      --units) UP_KUBEADM=1 UP_UNITS=1; shift ;;
      --kubespray | --kubeasz) UP_KUBEADM=1 UP_INSTALLER+=${1#--}; shift ;;
      --external-etcd) UP_EXTERNAL=1; shift ;;
      --kubernetes) UP_KUBERNETES=${2:?}; shift 2 ;;
      --no-endpoint) UP_ENDPOINT+=none; shift ;;
      --endpoint-address) UP_ENDPOINT+=address; shift ;;
      --production) UP_PRODUCTION=1 UP_ENDPOINT+=virtual; shift ;;
      --addons) UP_ADDONS=1; shift ;;
      --unusual) UP_UNUSUAL=1; shift ;;
      --certificates) UP_CERTIFICATES=${2:?}; shift 2 ;;
      --masters) UP_MASTERS=${2:?}; shift 2 ;;
      --bare) UP_BARE=${2:?}; shift 2 ;;
      --workers) UP_WORKERS=${2:?}; shift 2 ;;
      *) die "up: unknown argument $1" ;;
    esac
  done
  layout_options
  kubeadm_options
  addon_options
  UP_ETCD=${UP_ETCD:-3.4.23} UP_MASTERS=${UP_MASTERS:-3}
  ((UP_MASTERS >= 1 && UP_MASTERS <= 3)) || die "up: --masters must be 1 to 3"
  ((UP_BARE >= 0 && UP_BARE <= 10)) || die "up: --bare must be 0 to 10"
  local needs=(--etcd "$UP_ETCD")
  ((!UP_KUBE)) || needs+=(--kube)
  ((!UP_KUBEADM)) || needs=(--kubernetes "$UP_KUBERNETES")
  [[ -z $UP_INSTALLER ]] || needs=("--$UP_INSTALLER")
  ((!UP_ADDONS)) || needs+=(--addons)
  with_lock "$LAB_CACHE" cmd_prepare "${needs[@]}"
  ((!UP_UNITS)) || with_lock "$LAB_CACHE" nginx_root
  remove_hosts "$LAB_NAME"
  drop_older_images "$LAB_IMAGE"
  ((!UP_KUBEADM)) || drop_older_images "$KUBEADM_IMAGE"
  mkdir -p "$LAB_STATE"
  printf '%s\n' "${arguments[@]}" >"$LAB_STATE/up.arguments"
  name_hosts
  write_env
  make_keys
  write_cluster_file
  if ((UP_KUBEADM)); then "make_$UP_LAYOUT"; else make_pki; fi
  ((!UP_KUBE)) || make_kube
  say "starting ${#HOSTS[@]} hosts"
  in_docker network inspect "$LAB_NETWORK" >/dev/null 2>&1 ||
    in_docker network create --driver bridge --opt "com.docker.network.bridge.name=$LAB_BRIDGE" --internal \
      --subnet "$LAB_NET.0/24" --gateway "$LAB_NET.1" "$LAB_NETWORK" >/dev/null
  between_hosts -C "$LAB_BRIDGE" 2>/dev/null || between_hosts -I "$LAB_BRIDGE"
  local host
  in_parallel start_host "${HOSTS[@]}"
  prefer_hosts
  for host in "${HOSTS[@]}"; do
    wait_for 60 "$host to be up" host_runs "$host" || die "$host is not up"
  done
  rm -rf "$LAB_STATE/seeds"
  say "every host is up"
  if ((UP_KUBEADM)); then "${UP_LAYOUT}_ready" </dev/null; else etcd_ready; fi
  ((!UP_KUBE)) || kube_ready
  ((!UP_KUBE)) || say "Kubernetes $KUBE_VERSION runs"
  say "up: etcd $UP_ETCD, masters ${MASTERS[*]}, bare ${BARE[*]:-none}, workers ${WORKERS[*]:-none}; state in $LAB_STATE"
}

# The rule that lets the lab's hosts reach each other: where another docker runs, it drops what crosses a bridge that is not its own.
between_hosts() {
  PATH=$PATH:/usr/sbin:/sbin iptables -w "$1" FORWARD -i "$2" -o "$2" -j ACCEPT
}

cmd_reset() {
  load_env
  local arguments
  mapfile -t arguments < <(grep . "$LAB_STATE/up.arguments" || true)
  cmd_up "${arguments[@]}"
}

cmd_down() {
  [[ ${1:-} == --all ]] || { remove_hosts "$LAB_NAME"; return; }
  local name bridge
  for name in lab{0..9}; do remove_hosts "$name"; done
  stop_dockerd
  # Not with `docker network rm`: dockerd can miscount the endpoints when many hosts go at once, and it stores that number.
  rm -rf "$LAB_CACHE/docker/network"
  for bridge in lab{0..9}-"$LAB_ID"; do
    [[ ! -e /sys/class/net/$bridge ]] || PATH=$PATH:/usr/sbin:/sbin ip link delete "$bridge"
    ! between_hosts -C "$bridge" 2>/dev/null || between_hosts -D "$bridge"
  done
}

# remove_hosts LAB: with their files.
remove_hosts() {
  local old paused mine=label=banister.lab=$1
  if dockerd_pid >/dev/null && old=$(in_docker ps --all --quiet --filter "$mine") && [[ -n $old ]]; then
    say "removing the hosts of $1"
    # A frozen container cannot be killed on every version.
    for paused in $(in_docker ps --quiet --filter "$mine" --filter status=paused); do
      in_docker unpause "$paused" >/dev/null
    done
    # shellcheck disable=SC2086  # a list of ids
    in_docker rm --force --volumes $old >/dev/null
  fi
  rm -rf "${LAB_CACHE:?}/$1"/{state,volumes}
}

# Names and addresses mirror the runbook's: .37 on for the masters, .40 on for those that join, .51 on for the workers.
# Hosts that have only etcd are at .61 on. MEMBERS are the hosts of etcd, whichever they are.
name_hosts() {
  local i
  MASTERS=() BARE=() WORKERS=() ETCD_HOSTS=() HOSTS=()
  declare -gA ADDRESS=()
  for ((i = 1; i <= UP_MASTERS; i++)); do
    MASTERS+=("master0$i")
    ADDRESS[master0$i]=$LAB_NET.$((36 + i))
  done
  for ((i = 0; i < UP_BARE; i++)); do
    local name
    name=$(printf 'master%02d' $((UP_MASTERS + 1 + i)))
    BARE+=("$name")
    ADDRESS[$name]=$LAB_NET.$((40 + i))
  done
  for ((i = 1; i <= UP_WORKERS; i++)); do
    WORKERS+=("$(printf 'node%02d' "$i")")
    ADDRESS[$(printf 'node%02d' "$i")]=$LAB_NET.$((50 + i))
  done
  HOSTS=("${MASTERS[@]}" "${BARE[@]}" "${WORKERS[@]}")
  MEMBERS=("${MASTERS[@]}")
  if ((UP_EXTERNAL)); then
    ETCD_HOSTS=(etcd0{1..3})
    MEMBERS=("${ETCD_HOSTS[@]}")
    HOSTS+=("${ETCD_HOSTS[@]}" etcd04)
    for i in {1..4}; do ADDRESS[etcd0$i]=$LAB_NET.$((60 + i)); done
  fi
  LAB_SSH_USER=root LAB_SSH_PORT=22
  ((!UP_KUBEADM)) || LAB_SSH_USER=ops LAB_SSH_PORT=2222
}

# One key pair for root and ops, and every host's own keys, so that known_hosts is true before the first connection.
make_keys() {
  local host type known
  ssh-keygen -q -t ed25519 -N '' -C lab -f "$LAB_STATE/id_ed25519"
  for host in "${HOSTS[@]}"; do
    mkdir -p "$LAB_STATE/seeds/$host/lab/ssh"
    known=${ADDRESS[$host]}
    ((LAB_SSH_PORT == 22)) || known="[$known]:$LAB_SSH_PORT"
    for type in ed25519 ecdsa; do
      ssh-keygen -q -t "$type" -N '' -C "$host" -f "$LAB_STATE/seeds/$host/lab/ssh/ssh_host_${type}_key"
      printf '%s %s\n' "$known" "$(cut -d' ' -f1,2 "$LAB_STATE/seeds/$host/lab/ssh/ssh_host_${type}_key.pub")"
    done
  done >"$LAB_STATE/known_hosts"
}

write_env() {
  local host
  ((UP_KUBEADM)) || LAB_KUBE_VERSION=$KUBE_VERSION LAB_ETCD_BIN=$(etcd_dir "$UP_ETCD")
  {
    printf "export DOCKER_HOST='%s'\n" "$DOCKER_HOST"
    printf "%s='%s'\n" LAB_NET "$LAB_NET" LAB_STATE "$LAB_STATE" LAB_DOMAIN "$LAB_DOMAIN" \
      LAB_KUBE $((UP_KUBE || UP_KUBEADM)) LAB_KUBEADM "$UP_KUBEADM" LAB_KUBE_BIN "${LAB_KUBE_BIN:-}" \
      LAB_KUBE_VERSION "$LAB_KUBE_VERSION" LAB_ETCD_VERSION "$UP_ETCD" LAB_ETCD_BIN "$LAB_ETCD_BIN" \
      LAB_SSH_USER "$LAB_SSH_USER" LAB_SSH_PORT "$LAB_SSH_PORT" LAB_PRODUCTION "$UP_PRODUCTION" LAB_VIP "$LAB_VIP" \
      LAB_HOSTS "${HOSTS[*]}" LAB_MASTERS "${MASTERS[*]}" LAB_BARE "${BARE[*]}" LAB_WORKERS "${WORKERS[*]}" \
      LAB_ENDPOINTS "$(endpoints)" LAB_PKI "$LAB_PKI" LAB_API_PORT "$LAB_API_PORT" LAB_UNITS "$UP_UNITS" \
      LAB_INSTALLER "$UP_INSTALLER" LAB_ETCD_HOSTS "${ETCD_HOSTS[*]}" LAB_ADDONS "$UP_ADDONS"
    for host in "${HOSTS[@]}"; do printf 'LAB_ADDRESS_%s=%s\n' "$host" "${ADDRESS[$host]}"; done
  } >"$LAB_STATE/env.new"
  mv "$LAB_STATE/env.new" "$LAB_STATE/env"
}

endpoints() { list_for https://@ADDRESS@:2379 "${MEMBERS[@]}"; }

write_cluster_file() {
  local entry='  - { name: @HOST@, address: @ADDRESS@ }' login="user: $LAB_SSH_USER, port: $LAB_SSH_PORT"
  [[ $LAB_SSH_USER == root ]] || login+=', sudo: true'
  {
    echo 'cluster: lab'
    # kubeadm calls a node by its hostname alone.
    ((UP_KUBEADM)) || echo "domain: $LAB_DOMAIN"
    echo "ssh: { $login, identity_file: $LAB_STATE/id_ed25519, known_hosts: $LAB_STATE/known_hosts }"
    echo 'masters:'
    lines_for "$entry" "${MASTERS[@]}" "${BARE[@]}"
    ((!UP_EXTERNAL)) || echo 'etcd:'
    lines_for "$entry" "${ETCD_HOSTS[@]}"
    ((!UP_WORKERS)) || echo 'workers:'
    lines_for "$entry" "${WORKERS[@]}"
  } >"$LAB_STATE/cluster.yaml"
}

make_pki() {
  local host addresses=()
  for host in "${MASTERS[@]}"; do addresses+=("${ADDRESS[$host]}"); done
  mkdir -p "$LAB_STATE/etcd"
  etcd_pki "$LAB_STATE/etcd" "${addresses[@]}"
}

# All its units started, the firewall too.
host_runs() { ssh_to "${ADDRESS[$1]}" systemctl is-system-running; }

role_of() {
  if [[ " ${MASTERS[*]} " == *" $1 "* ]]; then
    echo master
  elif [[ " ${ETCD_HOSTS[*]} " == *" $1 "* ]]; then
    echo etcd
  elif [[ $1 == node* ]]; then
    echo worker
  else
    echo bare
  fi
}

# seed_power ROOT: Docker restarts a host unless it exits with code 0. systemd exits with 129 for a reboot, but with 130 for a
# poweroff or a halt, so these two must exit with 0 instead.
seed_power() {
  local unit
  for unit in poweroff halt; do
    printf '[Unit]\nSuccessAction=exit-force\nSuccessActionExitStatus=0\n[Service]\nType=oneshot\nExecStart=\n' |
      install -D -m 644 /dev/stdin "$1/usr/lib/systemd/system/systemd-$unit.service.d/lab.conf"
  done
}

# What a host finds under /lab at its first start: its keys, its name, and a script that lays its files out.
start_host() {
  local host=$1 seed=$LAB_STATE/seeds/$1/lab role other own=$1 said
  local volume=$LAB_VOLUMES/$1 image=$LAB_IMAGE options=("${HOST_OPTIONS[@]}")
  role=$(role_of "$host")
  # A new machine knows nothing of the name it will get.
  [[ $role != bare ]] || own=debian-${ADDRESS[$host]##*.}
  echo "$own" >"$seed/hostname"
  {
    printf '127.0.0.1\tlocalhost\n::1\tlocalhost ip6-localhost ip6-loopback\n'
    if [[ $role == bare ]]; then
      printf '%s\t%s\n' "${ADDRESS[$host]}" "$own"
    else
      for other in "${MASTERS[@]}" "${ETCD_HOSTS[@]}" "${WORKERS[@]}"; do
        printf '%s\t%s.%s %s\n' "${ADDRESS[$other]}" "$other" "$LAB_DOMAIN" "$other"
      done
    fi
    ((!UP_KUBEADM)) || endpoint_in_hosts
  } >"$seed/hosts"
  cp "$LAB_STATE/id_ed25519.pub" "$seed/authorized_keys"
  cp "$LAB_HOME/firstboot.sh" "$seed/firstboot"
  printf '[Manager]\nDefaultEnvironment=%s\n' "$LAB_GO" >"$seed/systemd.conf"
  : >"$seed/units"
  mkdir -p "$volume"
  if ((UP_KUBEADM)); then
    "seed_$UP_LAYOUT" "$host" "$role" "$seed"
    fill_containerd_volume "$volume"
    image=${INSTALLER_IMAGE:-$KUBEADM_IMAGE}
    # Privileged pods, such as kube-proxy, need the devices.
    options+=(--volume "$volume:/var/lib/containerd" --device-cgroup-rule 'a *:* rwm')
    if ((UP_PRODUCTION)) && [[ $role != worker ]]; then
      install -d -m 700 "$volume-etcd"{,/lost+found}
      options+=(--volume "$volume-etcd:/var/lib/etcd")
      [[ $role == bare ]] || seed_production "$host" "$seed"
    fi
  else
    [[ $role != bare ]] || echo firewalld.service >>"$seed/units"
    [[ $role != master ]] || seed_etcd "$host" "$seed"
    ((!UP_KUBE)) || seed_kube "$host" "$role" "$seed"
    ((!UP_KUBE)) || options+=(--cpu-shares "${KUBE_SHARES[$role]}")
    options+=(--volume "$volume:/var/lib/docker")
  fi
  seed_power "$seed/root"
  options+=(--restart on-failure)
  # Docker warns that forwarding is off, which is meant: nothing leaves the lab's network.
  said=$(in_docker create --name "$LAB_NAME-$host" --hostname "$own" --label "banister.lab=$LAB_NAME" --network "$LAB_NETWORK" \
    --ip "${ADDRESS[$host]}" "${options[@]}" "$image" 2>&1) || die "$host: $said"
  tar --create --numeric-owner --owner 0 --group 0 --directory "$LAB_STATE/seeds/$host" lab | in_docker cp - "$LAB_NAME-$host:/"
  in_docker start "$LAB_NAME-$host" >/dev/null
}

# shellcheck shell=bash disable=SC2034,SC2154
# Checks the machine and chooses the cluster's settings. Changes nothing.

# Kubelets may be up to three minor versions older than the API server.
minor=36
service_candidates=(10.96.0.0/16 10.112.0.0/16 172.30.0.0/16 198.18.0.0/16)
pod_candidates=(10.244.0.0/16 10.245.0.0/16 172.29.0.0/16 198.19.0.0/16)
problems=()

problem() { problems+=("$*"); }

# Prints the value of a setting of the service.
setting() { # name
    [ ! -e "$config" ] || sed -En "s/^$1: *[\"']?([^\"'#]*[^\"'# ]).*/\1/p" "$config"
}

is_listening() { # port
    grep -qsE "^ *[0-9]+: [0-9A-F]+:$(printf %04X "$1") [0-9A-F:]+ 0A " /proc/net/tcp /proc/net/tcp6
}

has_files() { [ -d "$1" ] && [ -n "$(find "$1/" ! -type d -print -quit)" ]; }

# Prints the IPv4 networks that the machine has routes to, and its gateways. Tunnels have wider routes for all traffic.
machine_networks() {
    local address gateway mask bits
    while read -r _ address gateway _ _ _ _ mask _; do
        for ((bits = 0, mask = 16#$mask; mask > 0; mask >>= 1)); do bits=$((bits + (mask & 1))); done
        [ "$bits" -lt 8 ] || echo "$(dotted "$address")/$bits"
        [ "$gateway" = 00000000 ] || echo "$(dotted "$gateway")/32"
    done < <(sed 1d /proc/net/route)
}

# The kernel prints addresses in hexadecimal, last byte first.
dotted() { printf '%d.%d.%d.%d' "0x${1:6:2}" "0x${1:4:2}" "0x${1:2:2}" "0x${1:0:2}"; }

# Prints the first network that overlaps the IPv4 part of a list of ranges.
overlap() { # ranges network...
    local own network a b c d bits own_bits first pattern='([0-9]+\.){3}[0-9]+/[0-9]+'
    [[ $1 =~ $pattern ]] || return 0
    IFS=./ read -r a b c d own_bits <<<"${BASH_REMATCH[0]}"
    own=$((a << 24 | b << 16 | c << 8 | d))
    for network in "${@:2}"; do
        [[ $network =~ $pattern ]] || continue
        IFS=./ read -r a b c d bits <<<"${BASH_REMATCH[0]}"
        first=$((a << 24 | b << 16 | c << 8 | d))
        if (((own ^ first) >> (32 - (bits < own_bits ? bits : own_bits)) == 0)); then echo "$network" && return; fi
    done
}

check_system() {
    local controller resolvers=/etc/resolv.conf
    for controller in cpu cpuset memory pids; do
        if has_cgroup_v2; then grep -qw "$controller" /sys/fs/cgroup/cgroup.controllers
        else [ -e "/sys/fs/cgroup/$controller/tasks" ]
        fi || problem "the cgroup controller $controller is off: boot with cgroup_enable=$controller"
    done
    grep -qw overlay /proc/filesystems || modprobe --dry-run overlay 2>/dev/null \
        || problem "the kernel has no overlay file system: install the distribution's kernel"
    awk '$8 == "00000000" { found = 1 } END { exit !found }' /proc/net/route \
        || problem "there is no default IPv4 route, which Services need: add one, even if it leads nowhere"
    ! systemctl is-active --quiet systemd-resolved || resolvers=/run/systemd/resolve/resolv.conf
    awk '$1 == "nameserver" { if ($2 ~ /^(127\.|::1$)/) own = 1; else other = 1 } END { exit own || !other }' "$resolvers" \
        || problem "CoreDNS needs name servers that are not on loopback: list only such servers in $resolvers"
    [[ $martlet =~ ^/(usr|opt)/[A-Za-z0-9_./+-]+$ ]] \
        || problem "a service cannot run $martlet: install Martlet in /usr/local or /opt"
}

check_other_clusters() {
    local unit path remedy="remove that cluster, or use another machine"
    for unit in kubelet k3s k3s-agent k0scontroller k0sworker rke2-server rke2-agent snap.microk8s.daemon-kubelite; do
        ! has_unit "$unit.service" || problem "$unit.service belongs to another cluster: $remedy"
    done
    for path in /etc/kubernetes /var/lib/kubelet; do
        ! has_files "$path" || problem "$path has files of another cluster: $remedy"
    done
    for path in /etc/cni/net.d/*.{conf,conflist,json}; do
        [[ $path > $cni_file ]] || problem "$path configures another pod network: remove it"
    done
    ! is_listening 10250 || problem "the kubelet's port 10250 is in use: stop that program"
    ! is_listening 6443 || systemctl is-active --quiet martlet \
        || problem "the API server's port 6443 is in use: stop that program"
    [ "$(df --output=pcent /var/lib | tr -dc 0-9)" -lt 85 ] \
        || problem "the kubelet evicts pods while the disk of /var/lib is 85% full: free some space"
}

check_service() {
    local name value
    for name in listen simulated-nodes advertise-address control-plane-endpoint etcd-servers initial-cluster join \
        peer-listen; do
        value=$(setting "$name")
        case $name=$value in
        *= | listen=127.0.0.1:6443 | simulated-nodes=0) ;;
        *) problem "$config has \"$name: $value\": remove it, or join this machine by hand (docs/nodes.md)" ;;
        esac
    done
}

check_directory() {
    local name version
    for name in kubelet kubeadm kubectl; do
        [ -x "$from/$name" ] || { problem "$from has no executable $name: see docs/nodes.md" && return; }
    done
    version=$("$from/kubelet" --version 2>&1) || true
    if [[ $version =~ \ v1\.([0-9]+)\. ]] && ((BASH_REMATCH[1] <= minor && BASH_REMATCH[1] >= minor - 3)); then return; fi
    problem "$from/kubelet must have a version from 1.$((minor - 3)) to 1.$minor, but prints: $version"
}

# Names all problems at once.
check_machine() {
    [[ -x /usr/bin/apt-get && -d /run/systemd/system ]] \
        || fail "martlet setup needs Debian or Ubuntu with systemd: on other systems, follow docs/nodes.md"
    check_system
    [ -d "$changes" ] || check_other_clusters
    check_service
    [ -z "$from" ] || check_directory
    [ ${#problems[@]} = 0 ] || fail "$(printf '%s\n' "${problems[@]}" "nothing was changed")"
}

# Prints the range of the service's setting, else the cluster's, else the first free one.
choose_range() { # setting other-range candidate...
    local range networks
    mapfile -t networks < <(machine_networks)
    range=$(setting "$1")
    range=${range:-$(recall "$kept/$1")}
    if [ -n "$range" ]; then
        # A node has routes to its pods.
        [ -d "$changes" ] || [ -z "$(overlap "$range" "${networks[@]}")" ] \
            || fail "$range overlaps this machine's network $(overlap "$range" "${networks[@]}"): change $1 in $config"
        echo "$range" && return
    fi
    for range in "${@:3}"; do
        [ -n "$(overlap "$range" "${networks[@]}" "$2")" ] || { echo "$range" && return; }
    done
    fail "this machine has routes into all of ${*:3}: set $1 in $config"
}

# Sets `node`, `pods`, `packages` and `services`, which is empty if the data directory has its own range.
choose_settings() {
    node=$(recall "$kept/node")
    node=${node:-$(uname -n | tr '[:upper:]' '[:lower:]')}
    [[ $node =~ ^[a-z0-9]([a-z0-9.-]{0,61}[a-z0-9])?$ ]] \
        || fail "$node cannot be a node's name: use a host name of letters, digits and dashes"
    services=''
    if [ ! -e "$kubeconfig" ] || [ -e "$kept/service-cluster-ip-range" ]; then
        services=$(choose_range service-cluster-ip-range "$(setting cluster-cidr)" "${service_candidates[@]}")
    fi
    pods=$(choose_range cluster-cidr "$services" "${pod_candidates[@]}")
    [[ $pods =~ ^[0-9./]+$ ]] || fail "martlet setup makes an IPv4 network: leave one IPv4 range in cluster-cidr of $config"
    packages=()
    command -v containerd >/dev/null || packages+=(containerd)
    command -v runc >/dev/null || packages+=(runc)
    command -v iptables >/dev/null || packages+=(iptables)
    [ -x /usr/lib/cni/ptp ] || packages+=(containernetworking-plugins)
    # containerd needs it wherever the kernel has AppArmor.
    ! grep -qs Y /sys/module/apparmor/parameters/enabled || command -v apparmor_parser >/dev/null || packages+=(apparmor)
    [ -n "$from" ] || command -v curl >/dev/null || packages+=(curl)
    [ -n "$from" ] || [ -e /etc/ssl/certs/ca-certificates.crt ] || packages+=(ca-certificates)
}

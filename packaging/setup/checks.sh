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

# Prints the IPv4 networks that any routing table has routes to, and the gateways. Tunnels have wider routes for all traffic.
machine_networks() {
    ip -4 route show table all | awk '{
        for (at = 1; at <= NF; at++) {
            if ($at !~ /^[0-9]+\./ || (at > 2 && $(at - 1) != "via")) continue
            if (split($at, parts, "/") == 1) print $at "/32"
            else if (parts[2] >= 8) print $at
        }
    }'
}

# Whether the text is one IPv4 CIDR, written as the server prints it.
is_range() { # text
    local a b c d bits byte='(0|[1-9][0-9]{0,2})'
    [[ $1 =~ ^($byte\.){3}$byte/([89]|[12][0-9]|30)$ ]] || return 1
    IFS=./ read -r a b c d bits <<<"$1"
    (((a | b | c | d) < 256 && (a << 24 | b << 16 | c << 8 | d) % (1 << (32 - bits)) == 0))
}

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
    command -v ip >/dev/null || problem "the command ip is missing: install the package iproute2"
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
    for path in /etc/kubernetes/{*.conf,pki/ca.crt}; do
        [ ! -e "$path" ] || problem "$path belongs to another cluster: $remedy"
    done
    # A removal keeps the user's static pods.
    [ -d "$kept" ] || for path in /etc/kubernetes/manifests/*; do problem "$path belongs to another cluster: $remedy"; done
    ! has_files /var/lib/kubelet || problem "/var/lib/kubelet has files of another cluster: $remedy"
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
    [ ${#problems[@]} != 0 ] || check_overridden_settings
    for name in cluster-cidr service-cluster-ip-range; do
        value=$(setting "$name")
        # Existing data may have two Service CIDRs.
        [[ -z $value || ($name = service-* && -e $kubeconfig) ]] || is_range "$value" \
            || problem "$config has \"$name: $value\": martlet setup needs one IPv4 CIDR, such as 10.50.0.0/16"
    done
    check_kept_ranges
}

# The service's flags take precedence over these. The package's config.yaml has `listen: 127.0.0.1:6443`.
check_overridden_settings() {
    local name value
    for name in listen control-plane-endpoint allocate-node-cidrs; do
        value=$(setting "$name")
        case $name=$value in
        *= | listen=127.0.0.1:6443 | listen=0.0.0.0:6443 | "control-plane-endpoint=$endpoint" | allocate-node-cidrs=true) ;;
        *) problem "$config has \"$name: $value\", which martlet setup overrides: remove it" ;;
        esac
    done
}

# A node keeps its pod CIDR, and a data directory its Service CIDR.
check_kept_ranges() {
    local asked own
    asked=$(setting cluster-cidr)
    own=$(recall "$kept/cluster-cidr")
    [[ ! -e $changes/joined || ${asked:-$own} = "$own" ]] \
        || problem "$config has \"cluster-cidr: $asked\", but the pods use $own: remove the setting, or apply it with" \
            "martlet setup --remove and then martlet setup"
    asked=$(setting service-cluster-ip-range)
    own=$(recall "$kept/service-cluster-ip-range")
    [[ ! -e $kubeconfig || -z $own || ${asked:-$own} = "$own" ]] \
        || problem "$config has \"service-cluster-ip-range: $asked\", but the cluster keeps $own: remove the setting, or" \
            "delete the cluster with martlet setup --remove --delete-data"
}

check_binary() { # name argument-that-prints-the-version...
    local output
    # bash would run any other file as a script.
    if [[ ! -f $from/$1 || ! -x $from/$1 || $(head -c 4 "$from/$1" | tr -d '\0') != $'\x7fELF' ]]; then
        problem "$from/$1 is missing or is not an executable binary: see docs/nodes.md"
        return
    fi
    output=$("$from/$1" "${@:2}" 2>&1) || true
    if [[ $output =~ v1\.([0-9]+)\. ]] && ((BASH_REMATCH[1] <= minor && BASH_REMATCH[1] >= minor - 3)); then return; fi
    problem "$from/$1 must have a version from 1.$((minor - 3)) to 1.$minor, but prints: ${output:-nothing}"
}

check_images() {
    local archive members index names='' version images image
    for archive in "$from"/images/*.tar; do
        if ! members=$(tar --list --file "$archive" 2>/dev/null | grep -E '^(\./)?(index|manifest)\.json$'); then
            problem "$archive is truncated or is not an image archive: copy it again"
            continue
        fi
        for index in $members; do names+=$(tar --extract --to-stdout --file "$archive" "$index"); done
    done
    version=$("$from/kubeadm" version -o short)
    images=$("$from/kubeadm" config images list --kubernetes-version "${version%%[-+]*}" | grep -E '/(kube-proxy|coredns|pause):')
    for image in $images $check_image; do
        [[ $names = *"\"$image\""* ]] || problem "no archive $from/images/*.tar has the image $image: add it"
    done
}

check_directory() {
    local known
    check_binary kubelet --version
    check_binary kubectl version --client
    known=${#problems[@]}
    check_binary kubeadm version -o short
    [ ${#problems[@]} != "$known" ] || check_images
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

# Sets `node`, `pods`, `packages` and `services`, which is empty if the range of existing data is not known yet.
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
    [ -z "$(overlap "$pods" "$services")" ] \
        || fail "the pod CIDR $pods overlaps the Service CIDR $services: change cluster-cidr in $config"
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

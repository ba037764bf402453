# shellcheck shell=bash disable=SC2034,SC2154
# Checks the machine and chooses the cluster's settings. Changes nothing.

# Kubelets may be up to three minor versions older than the API server.
minor=36
problems=()

problem() { problems+=("$*"); }

is_listening() { # port
    grep -qsE "^ *[0-9]+: [0-9A-F]+:$(printf %04X "$1") [0-9A-F:]+ 0A " /proc/net/tcp /proc/net/tcp6
}

has_files() { [ -e "$1" ] && [ -n "$(find -H "$1" ! -type d -print -quit 2>&1)" ]; }

# Prints in MiB what the kubelet keeps free on a directory's disk, the disk's size and its free space, and then its mount point.
measure_disk() { # directory
    local path=$1 size free mount
    until [ -e "$path" ]; do path=$(dirname "$path"); done
    read -r size free mount < <(df --output=size,avail,target --block-size=1M "$path" | tail -n 1)
    echo "$((size / 10 < 4096 ? size / 10 : 4096)) $size $free $mount"
}

# Prints containerd's `root`, which the user may have edited.
image_directory() {
    if [ ! -e "$settings/containerd.toml" ]; then echo "$state/containerd"
    else
        awk -F "[\"']" -v root=/var/lib/containerd '/^[ \t]*\[/ { exit } /^[ \t]*root[ \t]*=/ { root = $2 } END { print root }' \
            "$settings/containerd.toml"
    fi
}

check_system() {
    local controller type path resolvers setting=/etc/resolv.conf flags='boot with'
    [ ! -e /boot/firmware/cmdline.txt ] || flags='reboot after you have appended to /boot/firmware/cmdline.txt:'
    for controller in cpu cpuset memory pids; do
        if has_cgroup_v2; then grep -qw "$controller" /sys/fs/cgroup/cgroup.controllers
        else [ -e "/sys/fs/cgroup/$controller/tasks" ]
        fi || problem "the cgroup controller $controller is off: $flags cgroup_enable=$controller"
    done
    # Docker Desktop adds one in WSL2.
    type=$(awk 'NF != 6 { print $2; exit }' /proc/mounts)
    [ -z "$type" ] || problem "the kubelet cannot parse the line of $type in /proc/mounts: unmount it"
    type=$(stat --file-system --format %T "$([ -d "$state" ] && echo "$state" || echo /var/lib)")
    [[ ! $type =~ ^(nfs|cifs|smb2|v9fs|overlayfs|ecryptfs)$ ]] \
        || problem "containerd cannot keep images on $type: mount a local disk at $state"
    grep -qw overlay /proc/filesystems || modprobe --dry-run overlay 2>/dev/null \
        || problem "the kernel has no overlay file system: install the distribution's kernel"
    command -v ip >/dev/null || problem "the command ip is missing: install the package iproute2"
    awk '$8 == "00000000" { found = 1 } END { exit !found }' /proc/net/route \
        || problem "there is no default IPv4 route, which Services need: add one, even if it leads nowhere"
    resolvers=$(resolv_conf)
    [ "$resolvers" = /etc/resolv.conf ] || setting='DNS= of resolved.conf'
    awk '$1 == "nameserver" { if ($2 ~ /^(127\.|::1$)/) own = 1; else other = 1 } END { exit own || !other }' "$resolvers" \
        || problem "CoreDNS needs name servers that are not on loopback: list only such servers in $setting"
    for path in /var/lib/kubelet "$volumes" "$state" "$data"; do
        [[ -d $path || (! -e $path && ! -L $path) ]] || problem "$path does not lead to a directory: mount its disk, or remove it"
    done
    read_plan "$martlet" setup-step check
    [[ $martlet =~ ^/(usr|opt)/[A-Za-z0-9_./+-]+$ ]] \
        || problem "a service cannot run $martlet: install Martlet in /usr/local or /opt"
}

check_other_clusters() {
    local unit path paths reserve free remedy="remove that cluster, or use another machine"
    for unit in kubelet k3s k3s-agent k0scontroller k0sworker rke2-server rke2-agent snap.microk8s.daemon-kubelite; do
        ! has_unit "$unit.service" || problem "$unit.service belongs to another cluster: $remedy"
    done
    for path in /etc/kubernetes/{*.conf,pki/ca.crt}; do
        [ ! -e "$path" ] || problem "$path belongs to another cluster: $remedy"
    done
    # A removal keeps the user's static pods.
    [ -d "$kept" ] || for path in /etc/kubernetes/manifests/*; do problem "$path belongs to another cluster: $remedy"; done
    find_kubelet_files
    for path in "${paths[@]}"; do
        ! has_files "$path" || { problem "/var/lib/kubelet has files of another cluster: $remedy" && break; }
    done
    for path in /etc/cni/net.d/*.{conf,conflist,json}; do
        [[ $path > $cni_file ]] || problem "$path configures another pod network: remove it"
    done
    ! is_listening 10250 || problem "the kubelet's port 10250 is in use: stop that program"
    [ -n "$join" ] || ! is_listening 6443 || systemctl is-active --quiet martlet \
        || problem "the API server's port 6443 is in use: stop that program"
    while read -r reserve _ free path; do
        ((free > reserve * 3 / 2)) \
            || problem "the kubelet evicts pods while the disk at $path has under $reserve MiB free: make $((reserve * 3 / 2)) MiB free"
    done < <({ measure_disk /var/lib/kubelet && measure_disk "$(image_directory)"; } | sort -u -k 4)
}

# Takes over what a step of the binary has printed.
read_plan() { # command...
    local lines name value
    lines=$("$@") || fail "nothing was changed"
    while read -r name value; do
        case $name in
        problem) problem "$value" ;;
        pods) pods=$value ;;
        services) services=$value ;;
        endpoint) join_endpoint=$value ;;
        esac
    done <<<"$lines"
}

discover_cluster() {
    MARTLET_SETUP_TOKEN=$token without_proxy "$martlet" setup-step discover --server "$join" "${hashes[@]/#/--hash=}" \
        --node "$node" --own-ca /etc/kubernetes/pki/ca.crt
}

# A node keeps its name while its volumes or its own cluster refer to it.
choose_name() {
    local paths host
    host=$(uname -n | tr '[:upper:]' '[:lower:]')
    node=$(recall "$kept/node")
    find_volumes
    [[ -n $node && (-d $changes || ${#paths[@]} != 0 || (-z $join && -e $kubeconfig)) ]] || node=$host
    [[ $node = "$host" || -d $changes ]] \
        || echo "The node keeps the name $node, to which its data is tied, until martlet setup --remove --delete-data." >&2
}

# Sets `address`, unless the kubelet chooses it.
choose_address() {
    address=${node_ip:-$(recall "$changes/node-ip")}
    if [ -n "$address" ]; then
        has_address "$address" \
            || problem "this machine does not have the address $address: pass one of its addresses to --node-ip"
    elif [[ -n $server && -n $join ]]; then address=$(source_address "$server")
    elif [[ -n $server && -e $changes/follows-route ]]; then address=$(joined_address "$server")
    fi
}

# Sets `node`, `pods`, and `server` for a further node. `services` is empty if the range of existing data is not known yet.
choose_settings() {
    choose_name
    [[ $node =~ ^[a-z0-9]([a-z0-9.-]{0,61}[a-z0-9])?$ ]] \
        || problem "$node cannot be a node's name: use a host name of letters, digits and dashes"
    server=$(recall "$server_record") pods=$(recall "$changes/pods") services=''
    if [ -z "$join$server" ]; then read_plan service_step plan
    elif [ -z "$join" ]; then
        [ -e "$changes/joined" ] || problem "this machine has not finished joining $server: repeat the command with --join"
    elif [[ -z $server && -e $changes/was-active ]]; then
        problem "this machine has a cluster of its own: run martlet setup --remove first"
    elif read -r server _ < <(getent ahostsv4 "${join%:*}"); then read_plan discover_cluster
    else problem "${join%:*} has no IPv4 address: pass the address of the cluster's first machine"
    fi
}

check_binary() { # name argument-that-prints-the-version...
    local output
    # bash would run any other file as a script.
    if [[ ! -f $from/$1 || ! -x $from/$1 || $(head -c 4 "$from/$1" | tr -d '\0') != $'\x7fELF' ]]; then
        problem "$from/$1 is missing or is not an executable binary: see docs/reference/setup.md"
        return
    fi
    output=$("$from/$1" "${@:2}" 2>&1) || true
    if [[ $output =~ v1\.([0-9]+)\. ]] && ((BASH_REMATCH[1] <= minor && BASH_REMATCH[1] >= minor - 3)); then return; fi
    problem "$from/$1 must have a version from 1.$((minor - 3)) to 1.$minor, but prints: ${output:-nothing}"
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
    ! command -v ip >/dev/null || { choose_settings; choose_address; }
    [ -z "$from" ] || check_directory
    [ ${#problems[@]} = 0 ] || fail "$(printf '%s\n' "${problems[@]}" "nothing was changed")"
}

choose_packages() {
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

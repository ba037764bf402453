# shellcheck shell=bash disable=SC2034,SC2154
# The steps that make the machine a node.

mirror=${MARTLET_KUBERNETES_MIRROR:-https://dl.k8s.io}
# The check waits for images, which may come over a slow link.
check_seconds=600

describe_installation() {
    cat <<END
This command is a preview, for a machine or virtual machine that does nothing else.
Like kubeadm and k3s, it changes packet forwarding and the firewall.

END
    if [ -n "$server" ]; then echo "martlet setup makes this machine the node $node of the cluster at $server. It will:"
    else echo "martlet setup makes this machine a cluster with the node $node. It will:"
    fi
    echo "  give the node ${address:+the address }${address:-the address of its host name or default route} (--node-ip sets another one)"
    [ ${#packages[@]} = 0 ] || echo "  install the packages ${packages[*]}"
    ! has_proxy || echo "  give containerd the proxy settings of this environment, in $proxy_file"
    cat <<END
  put kubelet, kubeadm and kubectl from ${from:-$mirror} into $binaries, and link kubectl if there is none
  run kubelet.service, and martlet-containerd.service, which is separate from any other containerd
  add $endpoint to /etc/hosts, turn on IP forwarding, and keep iptables rules and routes with martlet-network.timer
  open the ports of Services to all clients, even if the firewall denies them
  write to $settings, $state, $volumes, /etc/kubernetes, /var/lib/kubelet, /etc/cni/net.d and /opt/cni/bin
END
    [ -n "$server" ] || cat <<END
  run martlet.service as the user martlet, on port 6443 of all addresses, with its data in $data
  use $pods for pods, and ${services:-the range of the existing data} for Services
  install kube-proxy, CoreDNS and a default StorageClass, and check them with a pod
  reject new NetworkPolicies until a network plugin other than Flannel takes over
  open the ports of LoadBalancer Services on the nodes' addresses, unless another controller assigns addresses
END
}

record_start() {
    local directory found=()
    put "$kept/node" <<<"$node"
    if [ ! -d "$changes" ]; then
        for directory in "${shared_directories[@]}"; do [ ! -d "$directory" ] || found+=("$directory"); done
        printf '%s\n' "${found[@]}" | put "$kept/found-directories"
        [ "$(cat /proc/sys/net/ipv4/ip_forward)" = 1 ] || put "$changes/separation" <<<on
    fi
    remember "$changes/ip_forward" "$(cat /proc/sys/net/ipv4/ip_forward)"
    remember "$changes/route_localnet" "$(cat /proc/sys/net/ipv4/conf/all/route_localnet)"
    [ -z "$node_ip" ] || put "$changes/node-ip" <<<"$node_ip"
}

install_packages() {
    local package
    [ ${#packages[@]} != 0 ] || return 0
    for package in "${packages[@]}"; do remember "$changes/packages/$package" ''; done
    say "installing ${packages[*]}"
    export DEBIAN_FRONTEND=noninteractive
    # An interrupted run may have unpacked packages without configuring them.
    quietly dpkg --configure --pending || say "dpkg has unfinished work"
    # One unreachable source fails the update, although the others may have the packages.
    quietly apt-get update || say "continuing with the package lists that apt has"
    quietly apt-get install --yes --no-install-recommends --no-remove -o DPkg::Lock::Timeout=300 "${packages[@]}"
    # Nobody uses the instance that the new package has started.
    [[ " ${packages[*]} " != *" containerd "* ]] || quietly systemctl disable --now containerd
    # Without iptables, the checks could not read the firewall.
    read_plan "$martlet" setup-step check
    [ ${#problems[@]} = 0 ] || fail "$(printf '%s\n' "${problems[@]}")"
}

# apt removes an automatically installed package once no other package depends on it.
keep_packages() {
    local package automatic
    automatic=$(apt-mark showauto)
    for package in containerd containerd.io runc containernetworking-plugins iptables iproute2 apparmor ca-certificates; do
        grep -qxF "$package" <<<"$automatic" || continue
        remember "$changes/packages/$package" ''
        quietly apt-mark manual "$package"
    done
}

fetch() { curl --fail --silent --show-error --location --connect-timeout 30 --speed-time 60 "$@"; }

# Prints the version to download. An installed kubelet keeps its minor version, and stays if the mirror has no newer patch.
newer_version() {
    local installed='' series=1.$minor newest retries=3
    if [[ -e $binaries/kubectl && -e $binaries/kubeadm ]]; then
        installed=$(kubeadm version -o short)
        [[ ! $installed =~ ^v(1\.[0-9]+)\. ]] || series=${BASH_REMATCH[1]}
        retries=0
    fi
    if ! newest=$(fetch --retry "$retries" "$mirror/release/stable-$series.txt") || [[ ! $newest =~ ^v$series\.[0-9]+$ ]]; then
        [ -n "$installed" ] || fail "$mirror names no version $series: pass --from"
        say "keeping the kubelet $installed, because $mirror names no version $series"
    elif [ -z "$installed" ] || dpkg --compare-versions "${newest#v}" gt "${installed#v}"; then echo "$newest"
    fi
}

download_binaries() { # directory version
    local version=$2 name url
    mkdir -p "$1"
    for name in kubelet kubeadm kubectl; do
        say "downloading $name $version"
        url=$mirror/release/$version/bin/linux/$(dpkg --print-architecture)/$name
        fetch --retry 3 --output "$1/$name" "$url"
        fetch --retry 3 --output "$1/sum" "$url.sha256"
        [ "$(sha256sum <"$1/$name" | cut -c 1-64)" = "$(cut -c 1-64 "$1/sum")" ] || fail "$url does not match its checksum"
    done
}

# Makes a symbolic link, unless the name is taken.
add_link() { # target name
    [ ! -e "$2" ] && [ ! -L "$2" ] || return 0
    remember "$changes/links/${2//\//:}" "$1"
    mkdir -p "$(dirname "$2")"
    ln -s "$1" "$2"
}

install_binaries() {
    local name source=$from
    if [ -z "$source" ]; then
        version=$(newer_version)
        [ -z "$version" ] || { source=$changes/downloads && download_binaries "$source" "$version"; }
    fi
    # kubeadm is the last, and so has the version of a complete set.
    [ -z "$source" ] || for name in kubelet kubectl kubeadm; do put "$binaries/$name" 755 <"$source/$name"; done
    delete "$changes/downloads"
    type -P kubectl >/dev/null || add_link "$binaries/kubectl" /usr/local/bin/kubectl
    # Network plugins expect this directory.
    for name in /usr/lib/cni/*; do add_link "$name" "/opt/cni/bin/${name##*/}"; done
    version=$(kubeadm version -o short)
}

start_service() { # unit
    systemctl daemon-reload
    quietly systemctl enable "$1"
    timeout 300 systemctl restart "$1" && return
    journalctl --unit "$1" --lines 10 --no-pager --output cat >&2
    fail "$1 did not start: see journalctl -u $1"
}

containerd_settings() { # pause-image
    cat <<END
# martlet setup writes this file until you edit it. Registries are configured in $settings/registries/HOST/hosts.toml.
version = 2
root = "$state/containerd"
state = "$runtime/containerd"
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.nri.v1.nri"]
[grpc]
address = "$socket"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "$1"
restrict_oom_score_adj = true
[plugins."io.containerd.grpc.v1.cri".registry]
config_path = "$settings/registries"
[plugins."io.containerd.grpc.v1.cri".cni]
bin_dir = "/opt/cni/bin"
conf_dir = "/etc/cni/net.d"
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
runtime_type = "io.containerd.runc.v2"
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc.options]
SystemdCgroup = true
Root = "$runtime/runc"
END
}

has_edited_containerd() {
    local varying='^(# martlet setup |sandbox_image = "registry.k8s.io/pause:)'
    [[ -e $settings/containerd.toml && $(grep -vE "$varying" "$settings/containerd.toml") \
        != "$(containerd_settings registry.k8s.io/pause: | grep -vE "$varying")" ]]
}

has_proxy() { [ -n "${HTTPS_PROXY:-}${https_proxy:-}${HTTP_PROXY:-}${http_proxy:-}" ]; }

# Prints a line of systemd's EnvironmentFile.
assignment() { # name value
    local value=${2//\\/\\\\}
    printf '%s="%s"\n' "$1" "${value//\"/\\\"}"
}

# Only root can read the file, because a proxy's URL may have a password.
save_proxy() {
    {
        echo "# martlet setup replaces this file when it runs with HTTPS_PROXY or HTTP_PROXY."
        assignment HTTPS_PROXY "${HTTPS_PROXY:-${https_proxy:-}}"
        assignment HTTP_PROXY "${HTTP_PROXY:-${http_proxy:-}}"
        assignment NO_PROXY "${NO_PROXY%,},.svc,.cluster.local,$pods${services:+,$services}"
    } | put "$proxy_file" 600
}

start_containerd() {
    local archive pause
    say "starting containerd"
    pause=$(kubeadm config images list --kubernetes-version "$version" | grep /pause:)
    if has_edited_containerd; then say "keeping your $settings/containerd.toml: this version's sandbox_image is $pause"
    else containerd_settings "$pause" | put "$settings/containerd.toml"
    fi
    # A run without a proxy keeps the file, because sudo drops these variables.
    ! has_proxy || save_proxy
    put "$units/martlet-containerd.service" <<END
[Unit]
Description=containerd for the node of martlet setup
After=network.target local-fs.target

[Service]
Type=notify
EnvironmentFile=-$proxy_file
ExecStartPre=-modprobe --quiet overlay
ExecStart=$(command -v containerd) --config $settings/containerd.toml
Restart=always
RestartSec=2
# Containers outlive a restart.
KillMode=process
Delegate=yes
TasksMax=infinity
LimitNOFILE=524288
OOMScoreAdjust=-999

[Install]
WantedBy=multi-user.target
END
    start_service martlet-containerd
    [ -z "$from" ] || for archive in "$from"/images/*.tar; do
        say "importing $archive"
        import_images "$archive" >/dev/null
    done
}

# The token is in a file, because all users can read a command line.
join_cluster() { # endpoint token hash...
    local list ignored=Swap
    systemctl stop kubelet
    delete /etc/kubernetes/{kubelet.conf,bootstrap-kubelet.conf,pki/ca.crt} /var/lib/kubelet/pki/kubelet* "$changes/nodes"
    # kubeadm rejects cgroup v1, and finds no kernel configuration in a container.
    has_cgroup_v2 && ! is_in_container || ignored+=", SystemVerification"
    list=$(printf '"%s",' "${@:3}")
    put "$work/join.yaml" <<END
apiVersion: kubeadm.k8s.io/v1beta4
kind: JoinConfiguration
discovery: {bootstrapToken: {apiServerEndpoint: "$1", token: "$2", caCertHashes: [${list%,}]}}
nodeRegistration: {name: "$node", criSocket: "unix://$socket", ignorePreflightErrors: [$ignored]}
END
    quietly kubeadm join --config "$work/join.yaml"
    sync --file-system /etc/kubernetes /var/lib/kubelet
}

prepare_kubelet() {
    local node_reserve reserve size high
    say "starting the kubelet"
    read -r node_reserve _ < <(measure_disk /var/lib/kubelet)
    read -r reserve size _ < <(measure_disk "$(image_directory)")
    # Unused images go before pods do.
    high=$((100 - (200 * reserve + size - 1) / size))
    put "$settings/kubelet.conf.d/10-setup.conf" <<END
# martlet setup writes this file. Put your settings into another one in this directory.
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
# The machine keeps its swap, and pods use none.
failSwapOn: false
failCgroupV1: false
evictionHard:
  memory.available: 100Mi
  nodefs.available: ${node_reserve}Mi
  nodefs.inodesFree: 5%
  imagefs.available: ${reserve}Mi
  imagefs.inodesFree: 5%
imageGCHighThresholdPercent: $((high < 85 ? 85 : high))
imageGCLowThresholdPercent: $((high < 85 ? 80 : high - 1))
END
    put "$units/martlet-network.service" <<END
[Unit]
Description=Repair the pod network of martlet setup
After=network-online.target docker.service snap.docker.dockerd.service

[Service]
Type=oneshot
ExecStart=/bin/bash $share/prepare-node $pods
TimeoutStartSec=300
# The journal gets its changes and errors, but not each run.
SyslogLevel=notice
LogLevelMax=notice
END
    put "$units/martlet-network.timer" <<END
[Unit]
Description=Repair the pod network of martlet setup every 10 seconds

[Timer]
OnActiveSec=10
OnUnitInactiveSec=10
AccuracySec=1
END
    put "$units/kubelet.service" <<END
[Unit]
Description=The kubelet of martlet setup
Wants=network-online.target martlet-containerd.service martlet-network.timer
# Docker protects forwarding with a DROP policy only if it is the one that turns forwarding on.
After=network-online.target martlet-containerd.service docker.service snap.docker.dockerd.service
StartLimitIntervalSec=0

[Service]
EnvironmentFile=-/var/lib/kubelet/kubeadm-flags.env
EnvironmentFile=-$address_file
ExecStartPre=/bin/bash $share/prepare-node $pods
ExecStart=$binaries/kubelet \$KUBELET_KUBEADM_ARGS \$NODE_IP --hostname-override=$node \\
    --config=/var/lib/kubelet/config.yaml --config-dir=$settings/kubelet.conf.d \\
    --kubeconfig=$kubelet_kubeconfig --bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf
Restart=always
RestartSec=2

[Install]
WantedBy=multi-user.target
END
    mkdir -p /etc/kubernetes/manifests
    systemctl daemon-reload
    quietly systemctl enable kubelet
    quietly /bin/bash "$share/prepare-node" "$pods"
}

# Repeats a command until it succeeds, and reports what it is waiting for.
await() { # seconds reporter command...
    local start=$SECONDS reported=$SECONDS
    until "${@:3}" &>/dev/null; do
        ((SECONDS - start < $1)) || return 1
        ((SECONDS - reported < 20)) || { say "still waiting after $((SECONDS - start)) of $1 s: $($2)" && reported=$SECONDS; }
        sleep 1
    done
}

has_pod_network() { without_proxy /bin/bash "$share/prepare-node" "$pods" && grep -qE "^$node \S+ [0-9]" "$changes/nodes"; }
network_obstacle() { echo "the node has no pod CIDR"; }

start_pod_network() {
    local found
    await 120 network_obstacle has_pod_network \
        || fail "the node $node has no pod CIDR: see journalctl -u martlet-network, and the server's log"
    found=$(kubectl get node "$node" -o jsonpath='{.metadata.annotations.martlet\.dev/setup-problems}')
    [ -z "$found" ] || say "the node reports: $found"
}

# Prints what the check is waiting for.
obstacles() {
    local list
    list=$(kubectl -n kube-system get pods --no-headers --field-selector "spec.nodeName=$node") || { echo "the server does not respond" && return; }
    awk 'NF && $3 != "Running" && $3 != "Completed" { found = found (found ? ", " : "") $1 " is " $3 }
        END { print found ? found : "the pods are running, so a firewall may drop their packets" }' <<<"$list"
}

has_joined() { [ -z "$join" ] || kubectl get node "$node" &>/dev/null; }
is_ready() { [ "$(kubectl get node "$node" -o jsonpath='{.status.conditions[?(@.type=="Ready")].status}')" = True ]; }

reaches_service() { # namespace name port
    local address
    address=$(kubectl -n "$1" get service "$2" -o jsonpath='{.spec.clusterIP}') && timeout 3 bash -c ": </dev/tcp/$address/$3"
}

dns_obstacle() { echo "the pod gets no response from CoreDNS"; }

# The check's pod would be rejected, or as a static pod evict another one.
is_full() {
    local running
    running=$(kubectl get pods --all-namespaces -o name \
        --field-selector "spec.nodeName=$node,status.phase!=Succeeded,status.phase!=Failed" | wc -l) \
        || fail "the node's pods cannot be listed"
    [ "$running" -ge "$(kubectl get node "$node" -o jsonpath='{.status.allocatable.pods}')" ]
}

# The kubelet's credentials cannot create a pod. A static pod needs none, and ignores a cordon and taints.
resolves_in_pod() {
    local results
    results=$(mktemp -d "$runtime/check.XXXXXX")
    say "waiting for a pod to resolve a name"
    put "$check_manifest" <<END
apiVersion: v1
kind: Pod
metadata: {name: martlet-setup-check, namespace: kube-system}
spec:
  restartPolicy: OnFailure
  terminationGracePeriodSeconds: 1
  tolerations: [{operator: Exists}]
  volumes: [{name: results, hostPath: {path: "$results", type: Directory}}]
  containers:
  - name: check
    image: "$check_image"
    volumeMounts: [{name: results, mountPath: /results}]
    command:
    - sh
    - -c
    - |
      touch /results/started
      # The second search domain is that of all Services.
      set -- \`grep ^search /etc/resolv.conf\`
      until timeout 3 nslookup -type=a "kubernetes.default.\$3." | grep ^Name:; do sleep 0.5; done
      touch /results/resolved
END
    await "$check_seconds" obstacles test -e "$results/started" \
        || fail "the pod of $check_manifest has not started: see journalctl -u kubelet"
    await 120 dns_obstacle test -e "$results/resolved"
}

check_further_node() {
    local unrouted
    say "waiting for the node to reach the cluster's Services"
    await "$check_seconds" obstacles is_ready || fail "the node is not ready: see journalctl -u kubelet"
    await "$check_seconds" obstacles reaches_service default kubernetes 443 \
        || fail "the node does not reach the Service kubernetes: see its kube-proxy pod, and check that it reaches the" \
            "first machine's address in kubectl get nodes -o wide, which martlet setup --node-ip sets"
    unrouted=$(kubectl get node "$node" -o jsonpath='{.metadata.annotations.martlet\.dev/unrouted-nodes}')
    if [ -n "$unrouted" ]; then
        echo "The node has joined, but is not in the subnet of $unrouted: pass --node-ip on the nodes if they share one," \
            "or install a network plugin (docs/nodes.md)."
    elif is_full; then echo "The node has joined, but is not checked, because it has no room for another pod."
    elif resolves_in_pod; then echo "The node $node is ready."
    else
        fail "the node has joined, but its pods resolve no names: check that CoreDNS runs, and that the network between the nodes" \
            "forwards packets from and to $pods"
    fi
}

# A further node can read the Service CIDR only after it has joined.
exempt_services_from_proxy() {
    services=$(kubectl -n kube-system get configmap kubeadm-config -o jsonpath='{.data.ClusterConfiguration}' \
        | awk '$1 == "serviceSubnet:" { gsub(/"/, ""); print $2 }')
    save_proxy
    start_service martlet-containerd
}

install_further_node() {
    kubeconfig=$kubelet_kubeconfig
    record_start
    put "$server_record" <<<"$server"
    # An upgrade keeps the address of a node that has joined with 0.3.0.
    [ -z "$join" ] || source_address "$server" | put "$changes/follows-route"
    put "$changes/pods" <<<"$pods"
    install_packages
    keep_packages
    install_binaries
    start_containerd
    prepare_kubelet
    if has_joined; then start_service kubelet; else join_cluster "$join_endpoint" "$token" "${hashes[@]}"; fi
    put "$changes/joined" <<<"$server"
    ! has_proxy || exempt_services_from_proxy
    start_pod_network
    check_further_node
}

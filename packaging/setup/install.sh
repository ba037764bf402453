# shellcheck shell=bash disable=SC2154
# The steps that make the machine a cluster.

mirror=${MARTLET_KUBERNETES_MIRROR:-https://dl.k8s.io}
# The check waits for images, which may come over a slow link.
check_seconds=600

describe_installation() {
    echo "martlet setup makes this machine a cluster with the node $node. It will:"
    [ ${#packages[@]} = 0 ] || echo "  install the packages ${packages[*]}"
    cat <<END
  put kubelet, kubeadm and kubectl from ${from:-$mirror} into $binaries, and link kubectl if there is none
  run martlet.service as the user martlet, on port 6443 of all addresses, with its data in $data
  run kubelet.service, and martlet-containerd.service, which is separate from any other containerd
  use $pods for pods, and ${services:-the range of the existing data} for Services
  add $endpoint to /etc/hosts, turn on IP forwarding, and add iptables rules
  write to $settings, $state, /etc/kubernetes, /var/lib/kubelet, /etc/cni/net.d and /opt/cni/bin
  install kube-proxy and CoreDNS, and check them with a pod
END
}

record_start() {
    remember "$kept/node" "$node"
    put "$kept/cluster-cidr" <<<"$pods"
    remember "$changes/was-enabled" "$(systemctl is-enabled martlet 2>/dev/null || true)"
    remember "$changes/was-active" "$(systemctl is-active martlet || true)"
    remember "$changes/ip_forward" "$(cat /proc/sys/net/ipv4/ip_forward)"
    remember "$changes/route_localnet" "$(cat /proc/sys/net/ipv4/conf/all/route_localnet)"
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
}

download_binaries() { # directory
    local version name url curl=(curl --fail --silent --show-error --location --retry 3 --connect-timeout 30 --speed-time 60)
    version=$("${curl[@]}" "$mirror/release/stable-1.$minor.txt")
    [[ $version =~ ^v1\.$minor\.[0-9]+$ ]] || fail "$mirror names no version 1.$minor: pass --from"
    mkdir -p "$1"
    for name in kubelet kubeadm kubectl; do
        say "downloading $name $version"
        url=$mirror/release/$version/bin/linux/$(dpkg --print-architecture)/$name
        "${curl[@]}" --output "$1/$name" "$url"
        "${curl[@]}" --output "$1/sum" "$url.sha256"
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
    if [ -z "$source" ] && [ ! -e "$binaries/kubectl" ]; then
        source=$state/downloads
        download_binaries "$source"
    fi
    # kubectl is the last, and so shows that the set is complete.
    [ -z "$source" ] || for name in kubelet kubeadm kubectl; do put "$binaries/$name" 755 <"$source/$name"; done
    rm -rf "$state/downloads"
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

# Does what the Debian package does, for an installation from the archive or the source.
provide_service() {
    getent group martlet >/dev/null || groupadd --system martlet
    getent passwd martlet >/dev/null \
        || useradd --system --gid martlet --home-dir "$data" --no-create-home --shell /usr/sbin/nologin martlet
    # A purge of the package leaves the directory to root.
    [[ -d /var/backups/martlet && ! -O /var/backups/martlet ]] \
        || install -d -m 0700 -o martlet -g martlet /var/backups/martlet
    [ -e "$config" ] || { remember "$kept/own-config" '' && put "$config" <"$share/config.yaml"; }
    has_unit martlet.service || remember "$changes/own-unit" ''
    [ ! -e "$changes/own-unit" ] || put "$units/martlet.service" <"$share/martlet.service"
}

start_server() {
    local range taken networks flags="--allocate-node-cidrs true --cluster-cidr $pods"
    say "starting Martlet"
    provide_service
    [ -z "$services" ] || [ -n "$(setting service-cluster-ip-range)" ] || flags+=" --service-cluster-ip-range $services"
    # The record belongs to the data.
    [ -e "$kubeconfig" ] || rm -f "$kept/service-cluster-ip-range"
    put "$service_flags" <<END
# martlet setup writes this file. Other settings belong in $config.
[Service]
ExecStart=
ExecStart=/bin/sh -c '/bin/bash $share/check-config && exec $martlet serve \\
    --data-dir $data --config $config \\
    --listen 0.0.0.0:6443 --control-plane-endpoint $endpoint $flags'
SyslogIdentifier=martlet
END
    start_service martlet
    cluster=$(kubectl get namespace kube-system -o jsonpath='{.metadata.uid}')
    range=$(kubectl get servicecidr kubernetes -o jsonpath='{.spec.cidrs[*]}' | tr ' ' ,)
    put "$kept/service-cluster-ip-range" <<<"$range"
    check_kept_ranges
    [ ${#problems[@]} = 0 ] || fail "${problems[@]}"
    [ "$range" = "$services" ] || say "the existing data has the Service CIDR $range"
    mapfile -t networks < <(machine_networks)
    taken=$(overlap "$range" "$pods" "${networks[@]}")
    [ -z "$taken" ] || [ -e "$changes/addons" ] \
        || fail "the Service CIDR $range of $data overlaps $taken: change that network, or delete the cluster" \
            "with martlet setup --remove --delete-data"
}

start_containerd() {
    local archive pause
    say "starting containerd"
    pause=$(kubeadm config images list --kubernetes-version "$version" | grep /pause:)
    put "$settings/containerd.toml" <<END
# martlet setup writes this file. Registries are configured in $settings/registries/HOST/hosts.toml.
version = 2
root = "$state/containerd"
state = "$runtime/containerd"
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.nri.v1.nri"]
[grpc]
address = "$socket"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "$pause"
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
    put "$units/martlet-containerd.service" <<END
[Unit]
Description=containerd for the node of martlet setup
After=network.target local-fs.target

[Service]
Type=notify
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
        quietly ctr --address "$socket" --namespace k8s.io images import "$archive" \
            || fail "containerd cannot import $archive: replace it with an uncompressed OCI or Docker archive"
    done
}

# The token is in a file, because all users can read a command line.
join_cluster() {
    local command server token hash ignored=Swap
    systemctl stop kubelet
    rm -rf /etc/kubernetes/{kubelet.conf,bootstrap-kubelet.conf,pki/ca.crt} /var/lib/kubelet/pki
    # kubeadm rejects the name of a node that is ready.
    quietly kubectl delete node "$node" --ignore-not-found
    command=$("$martlet" token create --kubeconfig "$kubeconfig" --ttl 15m --print-join-command)
    read -r _ _ server _ token _ hash _ <<<"$command"
    # kubeadm rejects cgroup v1, and finds no kernel configuration in a container.
    has_cgroup_v2 && ! is_in_container || ignored+=", SystemVerification"
    put "$work/join.yaml" <<END
apiVersion: kubeadm.k8s.io/v1beta4
kind: JoinConfiguration
discovery: {bootstrapToken: {apiServerEndpoint: "$server", token: "$token", caCertHashes: ["$hash"]}}
nodeRegistration: {name: "$node", criSocket: "unix://$socket", ignorePreflightErrors: [$ignored]}
END
    quietly kubeadm join --config "$work/join.yaml"
    quietly "$martlet" token delete --kubeconfig "$kubeconfig" "${token%.*}"
    sync --file-system /etc/kubernetes /var/lib/kubelet
}

start_kubelet() {
    local range
    say "starting the kubelet"
    put "$settings/kubelet.conf.d/10-setup.conf" <<END
# martlet setup writes this file. Put your settings into another one in this directory.
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
# The machine keeps its swap, and pods use none.
failSwapOn: false
failCgroupV1: false
END
    put "$units/kubelet.service" <<END
[Unit]
Description=The kubelet of martlet setup
Wants=network-online.target martlet-containerd.service
# Docker protects forwarding with a DROP policy only if it is the one that turns forwarding on.
After=network-online.target martlet-containerd.service docker.service snap.docker.dockerd.service
StartLimitIntervalSec=0

[Service]
EnvironmentFile=-/var/lib/kubelet/kubeadm-flags.env
ExecStartPre=/bin/bash $share/prepare-node $pods
ExecStart=$binaries/kubelet \$KUBELET_KUBEADM_ARGS --hostname-override=$node \\
    --config=/var/lib/kubelet/config.yaml --config-dir=$settings/kubelet.conf.d \\
    --kubeconfig=/etc/kubernetes/kubelet.conf --bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf
Restart=always
RestartSec=2

[Install]
WantedBy=multi-user.target
END
    mkdir -p /etc/kubernetes/manifests
    /bin/bash "$share/prepare-node" "$pods"
    if [ "$(recall "$changes/joined")" = "$cluster" ]; then start_service kubelet
    else
        systemctl daemon-reload
        quietly systemctl enable kubelet
        join_cluster
        put "$changes/joined" <<<"$cluster"
    fi
    range=$(pod_ranges "$node")
    cni_configuration true "$range" | put "$cni_file"
}

proxy_uid() { kubectl -n kube-system get "$1" kube-proxy --ignore-not-found -o jsonpath='{.metadata.uid}'; } # resource

# A repeated run keeps the user's changes of kube-proxy and CoreDNS, unless kubeadm is another version or kube-proxy's
# ConfigMap was deleted.
install_addons() {
    local in_container=false earlier
    [ "$(recall "$changes/addons")" != "$cluster $version $pods $(proxy_uid configmap)" ] || return 0
    earlier=$(proxy_uid daemonset)
    say "installing kube-proxy and CoreDNS"
    ! is_in_container || in_container=true
    addon_configuration "${version%%[-+]*}" "$in_container" >"$work/addons.yaml"
    printf '%s\n' '' --- 'apiVersion: kubeadm.k8s.io/v1beta4' 'kind: InitConfiguration' \
        "nodeRegistration: {name: \"$node\", criSocket: \"unix://$socket\"}" >>"$work/addons.yaml"
    quietly kubeadm init phase addon all --config "$work/addons.yaml" --kubeconfig "$kubeconfig"
    [ -z "$earlier" ] || quietly kubectl -n kube-system rollout restart daemonset kube-proxy
    put "$changes/addons" <<<"$cluster $version $pods $(proxy_uid configmap)"
}

# Prints what the check is waiting for.
obstacles() {
    local list
    list=$(kubectl -n kube-system get pods --no-headers) || { echo "the server does not respond" && return; }
    awk '$3 != "Running" && $3 != "Completed" { found = found (found ? ", " : "") $1 " is " $3 }
        END { print found ? found : "the pods are running, so a firewall may drop their packets" }' <<<"$list"
}

await_check() { # pod
    local start=$SECONDS
    until kubectl -n kube-system wait "pod/$1" --for=jsonpath='{.status.phase}=Succeeded' --timeout=20s &>/dev/null; do
        ((SECONDS - start < check_seconds)) || return 1
        say "still waiting after $((SECONDS - start)) of $check_seconds s: $(obstacles)"
        # kubectl fails at once if the server is down.
        sleep 2
    done
}

# A pod resolves the name of its own Service, and reaches itself through it.
check_cluster() {
    local name=martlet-setup-check
    local script="echo reached >/tmp/index.html; httpd -p 8080 -h /tmp"
    script+="; until timeout 2 wget -qO- http://$name.kube-system.svc.cluster.local; do sleep 0.5; done"
    say "waiting for a pod to resolve and reach a Service"
    quietly kubectl -n kube-system delete "pod/$name" "service/$name" --ignore-not-found --timeout=120s
    put "$work/check.yaml" <<END
apiVersion: v1
kind: Service
metadata: {name: $name}
spec: {selector: {app: $name}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: v1
kind: Pod
metadata: {name: $name, labels: {app: $name}}
spec:
  restartPolicy: OnFailure
  terminationGracePeriodSeconds: 1
  automountServiceAccountToken: false
  nodeSelector: {kubernetes.io/hostname: "$node"}
  containers: [{name: check, image: "$check_image", command: [sh, -c, "$script"]}]
END
    quietly kubectl -n kube-system wait serviceaccount/default --for=create --timeout=120s
    quietly kubectl -n kube-system create -f "$work/check.yaml"
    if ! await_check "$name"; then
        kubectl -n kube-system get pods >&2
        kubectl get events --all-namespaces --field-selector type=Warning | tail -n 10 >&2
        fail "the pod kube-system/$name has not reached its Service: see its log, and journalctl -u kubelet"
    fi
    # The server must reach the kubelet too.
    quietly kubectl -n kube-system logs "$name"
    quietly kubectl -n kube-system delete "pod/$name" "service/$name" --wait=false
}

install_cluster() {
    record_start
    install_packages
    install_binaries
    start_server
    start_containerd
    start_kubelet
    install_addons
    check_cluster
    cat <<END
The cluster is ready. To use kubectl:

    mkdir -p ~/.kube && (umask 077 && sudo cat $kubeconfig >~/.kube/martlet)
    export KUBECONFIG=~/.kube/martlet
    kubectl get nodes

To add a node, prepare it as "Add a node" in ${share%/martlet/setup}/doc/martlet/docs/nodes.md describes.
Then run the command that this prints on it:

    martlet token create --print-join-command
END
}

# shellcheck shell=bash disable=SC2154
# The steps that undo `martlet setup`, wherever it has stopped.

# A further node may run a member of its own, whose data is not setup's.
has_own_cluster() { [ -e "$kept/cluster-cidr" ]; }

describe_removal() {
    echo "martlet setup --remove will:"
    [ ! -d "$changes" ] || cat <<END
  delete this node's containers, images and emptyDir volumes, and the pods' logs
  remove kubelet.service, martlet-containerd.service and martlet-network.timer, with their files, routes and iptables rules
END
    [ ! -e "$changes/was-active" ] || echo "  return martlet.service to its state before the setup"
    if [ -n "$delete_data" ]; then
        echo "  DELETE this node's volumes in $volumes"
        ! has_own_cluster || echo "  DELETE the cluster's objects, keys and volumes in $data, and stop its service"
    else
        echo "  keep this node's volumes in $volumes"
        ! has_own_cluster || echo "  keep the cluster's data in $data"
    fi
}

own_mounts() { # the deepest first
    awk -v own="^(/var/lib/kubelet|$runtime|$state/containerd)/" '$2 ~ own { print $2 }' /proc/self/mounts | sort -r
}

# The network namespaces of pods. Podman has its own in the same directory.
own_namespaces() {
    local range link
    cat "$runtime"/containerd/io.containerd.runtime.v2.task/k8s.io/*/config.json </dev/null \
        | grep -oE '/run/netns/cni-[0-9a-f-]+' || true
    # A pod whose stop has failed halfway has only its link.
    range=$(recall "$changes/pods")
    range=${range:-$(recall "$kept/cluster-cidr")}
    [ -z "$range" ] || for link in $(ip -4 route show root "$range" | grep -oE '\<veth\w+'); do
        ip -oneline link show dev "$link" 2>/dev/null | sed -n 's|.* link-netns \(cni-[0-9a-f-]*\).*|/run/netns/\1|p' || true
    done
}

remove_containers() {
    local cgroup mount namespace
    say "deleting the containers"
    ! has_unit kubelet.service || quietly systemctl disable --now kubelet
    if has_unit martlet-network.timer; then
        systemctl stop martlet-network.{timer,service}
        # A run that is stopped counts as failed.
        ! systemctl is-failed --quiet martlet-network || systemctl reset-failed martlet-network
    fi
    if has_unit martlet-containerd.service; then
        # This also removes the pods' links and rules. What follows suffices if containerd does not work.
        systemctl start martlet-containerd || true
        # kubeadm would also delete the user's static pods and keys, so it sees an empty /etc/kubernetes.
        mkdir -p /etc/kubernetes
        quietly unshare --mount sh -c 'mount -t tmpfs tmpfs /etc/kubernetes && exec "$@"' sh \
            "$binaries/kubeadm" reset phase cleanup-node --cri-socket "unix://$socket" || say "ending the containers by force"
        quietly systemctl disable --now martlet-containerd
        # Each of these fails if no process is left.
        systemctl kill --signal KILL martlet-containerd 2>/dev/null || true
    fi
    systemctl kill --signal KILL kubepods.slice 2>/dev/null || true
    ! systemctl is-active --quiet kubepods.slice || systemctl stop kubepods.slice
    for namespace in $(own_namespaces); do
        ! mountpoint -q "$namespace" || umount "$namespace"
        rm -f "$namespace"
    done
    # With cgroup v1, systemd leaves those of controllers that it does not use.
    for cgroup in /sys/fs/cgroup/*/kubepods.slice; do
        [ ! -d "$cgroup" ] || find "$cgroup" -depth -type d -delete || say "$cgroup stays until a reboot"
    done
    own_mounts | while read -r mount; do umount "$(printf %b "${mount//\\/\\0}")"; done
    [ -z "$(own_mounts)" ] || fail "$(own_mounts) is still mounted: unmount it"
}

# Removes the chains of the kubelet, kube-proxy and the pod network, and the rules that lead to them.
remove_rules() { # iptables or ip6tables
    local table tables
    command -v "$1" >/dev/null || return 0
    tables=$("$1-save" 2>/dev/null | sed -n 's/^\*//p') || return 0
    for table in $tables; do
        "$1-save" -t "$table" | awk -v table="$table" '
            function target(   n) { for (n = NF - 1; n > 2; n--) if ($n == "-j" || $n == "-g") return $(n + 1) }
            /^:(KUBE|MARTLET)-/ { own[substr($1, 2)] }
            /name: \\"martlet\\"/ && target() ~ /^CNI-(DN-)?[0-9a-f]+$/ { own[target()] }
            $1 == "-A" { rules[++count] = $0 }
            $1 == "-A" && $2 == "CNI-HOSTPORT-DNAT" { ports[target()] }
            /^:CNI-HOSTPORT-/ { shared[substr($1, 2)] }
            END {
                # Podman shares these chains. The plugin creates them again for its next host port.
                for (chain in ports) if (!(chain in own)) is_used = 1
                if (!is_used) for (chain in shared) own[chain]
                print "*" table
                for (at = 1; at <= count; at++) {
                    $0 = rules[at]
                    if (!($2 in own) && target() in own) print "-D" substr($0, 3)
                }
                for (chain in own) print "-F " chain
                for (chain in own) print "-X " chain
                print "COMMIT"
            }' | "$1-restore" --noflush --wait
    done
}

restore_network() {
    local bridges=(/sys/class/net/*/bridge)
    say "restoring the network"
    # kube-proxy has turned this on, and guarded it with a rule.
    [ ! -e "$changes/route_localnet" ] || cat "$changes/route_localnet" >/proc/sys/net/ipv4/conf/all/route_localnet
    remove_rules iptables
    remove_rules ip6tables
    # Docker or virtual machines may have come to depend on it.
    [ ${#bridges[@]} != 0 ] || [ ! -e "$changes/ip_forward" ] || cat "$changes/ip_forward" >/proc/sys/net/ipv4/ip_forward
    # The protocol is that of PodNetwork.swift.
    ip -4 route flush proto 109
    set_endpoint_addresses
}

remove_if_empty() { # directory...
    local directory
    for directory in "$@"; do
        [ ! -d "$directory" ] || mountpoint -q "$directory" || rmdir --ignore-fail-on-non-empty "$directory"
    done
}

empty_directory() { [ ! -d "$1" ] || find "$1/" -xdev -mindepth 1 -delete; }

remove_files() {
    local record link directory
    for record in "$changes"/links/*; do
        link=${record##*/}
        link=${link//://}
        [ "$(readlink "$link")" != "$(cat "$record")" ] || rm "$link"
    done
    rm -f "$cni_file" "$units"/{kubelet,martlet-containerd,martlet-network}.service "$units/martlet-network.timer" \
        /var/lib/cni/results/martlet-*
    # The user may have files next to these.
    rm -f "$settings"/{containerd.toml,kubelet.conf.d/10-setup.conf} \
        /etc/kubernetes/{kubelet.conf,bootstrap-kubelet.conf,pki/ca.crt,manifests/.kubelet-keep}
    remove_if_empty "$settings"{/kubelet.conf.d,} /etc/kubernetes{/pki,/manifests,}
    rm -rf "$binaries" "$runtime" "$state/downloads"
    for directory in "$state/containerd" /var/lib/kubelet /var/log/{pods,containers}; do
        empty_directory "$directory"
        remove_if_empty "$directory"
    done
    remove_if_empty /opt/cni{/bin,} /etc/cni{/net.d,} /var/lib/cni{/results,} \
        /usr/libexec/kubernetes{/kubelet-plugins{/volume{/exec,},},}
}

restore_service() {
    rm -f "$service_flags"
    remove_if_empty "$(dirname "$service_flags")"
    systemctl daemon-reload
    has_unit martlet.service || return 0
    [ ! -e "$changes/was-enabled" ] || [ "$(cat "$changes/was-enabled")" = enabled ] || quietly systemctl disable martlet
    if [ "$(recall "$changes/was-active")" = active ]; then systemctl try-restart martlet
    elif [ -e "$changes/was-active" ]; then systemctl stop martlet
    fi
    [ ! -e "$changes/own-unit" ] || { rm -f "$units/martlet.service" && systemctl daemon-reload; }
}

# Other software may have come to need the packages, which apt knows.
release_packages() {
    local record names=()
    for record in "$changes"/packages/*; do
        ! dpkg-query --status "${record##*/}" >/dev/null 2>&1 || names+=("${record##*/}")
    done
    [ ${#names[@]} != 0 ] || return 0
    quietly apt-mark auto "${names[@]}"
    echo "martlet setup has installed these packages, and apt-get autoremove removes those that nothing else needs: ${names[*]}"
}

delete_cluster_data() {
    say "deleting $data"
    ! has_unit martlet.service || quietly systemctl disable --now martlet
    empty_directory "$data"
    [ ! -e "$kept/own-config" ] || { rm -f "$config" && remove_if_empty "$(dirname "$config")"; }
}

remove_cluster() {
    [ ! -e "$server_record" ] || echo "Afterwards, an administrator removes the node from its cluster: kubectl delete node $(cat "$kept/node")"
    if [ -d "$changes" ]; then
        remove_containers
        restore_network
        remove_files
        restore_service
        release_packages
        # At once, so that no later run acts on a part of the records.
        rm -rf "$state/removed"
        mv -T "$changes" "$state/removed"
    fi
    rm -rf "$state/removed"
    if [ -z "$delete_data" ]; then
        if has_own_cluster; then echo "The node is removed. martlet setup brings the cluster back from $data."
        else echo "The node is removed."
        fi
        return
    fi
    empty_directory "$volumes"
    remove_if_empty "$volumes"
    if has_own_cluster; then
        delete_cluster_data
        echo "The cluster is deleted. Its snapshots are in /var/backups/martlet."
    else echo "The node and its volumes are removed."
    fi
    rm -r "$kept"
    remove_if_empty "$state"
}

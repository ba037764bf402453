# shellcheck shell=bash disable=SC2154
# The steps that undo `martlet setup`, wherever it has stopped.

# Setup or the kubelet creates these if they are missing. Each comes before its parent.
shared_directories=("$settings"{/kubelet.conf.d,} /etc/kubernetes{/pki,/manifests,} /var/lib/kubelet{/checkpoints,/pki,}
    /opt/cni{/bin,} /etc/cni{/net.d,} /var/lib/cni{/results,} /usr/libexec/kubernetes{/kubelet-plugins{/volume{/exec,},},}
    /var/log/{pods,containers} "$binaries" "$state/containerd")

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

# Unmounts what the kubelet and containerd have mounted. `delete` reports what stays.
unmount_pods() {
    local mount parent name mounts=()
    while read -r mount; do
        printf -v mount %b "${mount//\\/\\0}"
        # Compares inodes, because a link or a bind mount gives a directory a second path.
        for parent in /var/lib/kubelet/{pods,plugins} "$runtime" "$state/containerd/tmpmounts"; do
            name=/${parent##*/}/
            [[ $mount != *"$name"* || ! ${mount%%"$name"*} -ef ${parent%/*} ]] || mounts+=("$mount")
        done
    done < <(cut -d ' ' -f 2 /proc/self/mounts | sort -r)
    # A mount inside a volume has a copy here, whose end would otherwise unmount the original too.
    for mount in "${mounts[@]}"; do mount --make-rprivate "$mount" || say "$mount cannot be made private"; done
    # The copy at a second path may have ended with the first.
    for mount in "${mounts[@]}"; do umount --quiet "$mount" || true; done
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
    local cgroup namespace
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
        # kubeadm would also delete the user's static pods and keys, and all of /var/lib/kubelet, so it sees neither.
        mkdir -p /etc/kubernetes
        quietly unshare --mount sh -c 'mount -t tmpfs tmpfs /etc/kubernetes && mount -t tmpfs tmpfs /var/lib && exec "$@"' sh \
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
        [ ! -d "$cgroup" ] || find "$cgroup" -depth -type d -exec rmdir {} + || say "$cgroup stays until a reboot"
    done
    unmount_pods
}

# Sets `has_leftovers` if a table or /etc/hosts cannot be changed.
restore_network() {
    say "restoring the network"
    restore_route_localnet
    "$martlet" setup-step restore || has_leftovers=1
    restore_forwarding
}

# Keeps links, mount points, and what the machine had before the setup.
remove_if_empty() { # directory...
    local directory
    for directory in "$@"; do
        [[ ! -d $directory || -L $directory ]] || mountpoint -q "$directory" \
            || grep -qsxF "$directory" "$kept/found-directories" || rmdir --ignore-fail-on-non-empty "$directory"
    done
}

report_kept_files() { # directory
    [[ ! -d $1 || -z $(ls -A --ignore=lost+found "$1/") ]] || echo "The other files in $1 are kept."
}

# Each of these directories may have files of the user, or be a link to a disk with such files.
remove_files() {
    local record link paths
    for record in "$changes"/links/*; do
        link=${record##*/}
        link=${link//://}
        [ "$(readlink "$link")" != "$(cat "$record")" ] || rm "$link"
    done
    rm -f "$cni_file" "$units"/{kubelet,martlet-containerd,martlet-network}.service "$units/martlet-network.timer" \
        /var/lib/cni/results/martlet-*
    has_edited_containerd || rm -f "$settings/containerd.toml"
    rm -f "$settings/kubelet.conf.d/10-setup.conf" "$resolver_file" "$proxy_file"
    rm -f "$check_manifest" "$cni_file.new" "$binaries"/{kubelet,kubeadm,kubectl} \
        /etc/kubernetes/{kubelet.conf,bootstrap-kubelet.conf,pki/ca.crt,manifests/.kubelet-keep} \
        "${shared_directories[@]/%//.martlet-new}" {"$units","${service_flags%/*}","${config%/*}"}/.martlet-new
    for link in /var/log/containers/*.log; do [[ $(readlink "$link") != /var/log/pods/* ]] || rm "$link"; done
    find_kubelet_files
    # NAMESPACE_NAME_UID
    for link in /var/log/pods/*; do [[ ! $link =~ _.+_[0-9a-f-]{32,36}$ ]] || paths+=("$link"); done
    delete "${paths[@]}" "$runtime" "$state"/containerd/{io.containerd.*,tmpmounts}
    remove_if_empty "${shared_directories[@]}"
    report_kept_files /var/lib/kubelet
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
    echo "The node no longer needs these packages, and apt-get autoremove removes those that nothing else needs: ${names[*]}"
}

delete_cluster_data() {
    say "deleting $data"
    ! has_unit martlet.service || quietly systemctl disable --now martlet
    delete "$data"/{log,etcd,pki,volumes/pvc-*,crashes.in-progress} \
        "$data"/{crashes,admin.kubeconfig,served.json,snapshots.json,strategies-in-use}{,.new}
    remove_if_empty "$data/volumes"
    report_kept_files "$data"
    [ ! -e "$kept/own-config" ] || { rm -f "$config" && remove_if_empty "$(dirname "$config")"; }
}

remove_cluster() {
    local paths has_leftovers=''
    [ ! -e "$server_record" ] || echo "Afterwards, an administrator removes the node from its cluster: kubectl delete node $(cat "$kept/node")"
    if [ -d "$changes" ]; then
        remove_containers
        restore_network
        remove_files
        restore_service
        [ -z "$has_leftovers" ] || fail "the node is stopped and its files are removed, but the network is not restored: see above"
        release_packages
        # At once, so that no later run acts on a part of the records.
        delete "$state/removed"
        mv -T "$changes" "$state/removed"
    fi
    delete "$state/removed"
    if [ -z "$delete_data" ]; then
        if has_own_cluster; then echo "The node is removed. martlet setup brings the cluster back from $data."
        else echo "The node is removed."
        fi
        return
    fi
    find_volumes
    delete "${paths[@]}"
    report_kept_files "$volumes"
    remove_if_empty "$volumes"
    if has_own_cluster; then
        delete_cluster_data
        echo "The cluster is deleted. Its snapshots are in /var/backups/martlet."
    else echo "The node and its volumes are removed."
    fi
    delete "$kept"
    remove_if_empty "$state"
}

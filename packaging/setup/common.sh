# shellcheck shell=bash disable=SC2034
# Names and helpers of `martlet setup` and of the scripts that its services run. `share` is their directory.

martlet=$(realpath -m "${share:?}/../../../bin/martlet")
data=/var/lib/martlet
config=/etc/martlet/config.yaml
kubeconfig=$data/admin.kubeconfig
kubelet_kubeconfig=/etc/kubernetes/kubelet.conf
endpoint=martlet.internal
volumes=/var/lib/martlet-volumes
# The volumes' pods use it too.
check_image=registry.k8s.io/e2e-test-images/busybox:1.37.0-1

binaries=/usr/local/lib/martlet-node
settings=/etc/martlet-node
runtime=/run/martlet-node
socket=$runtime/containerd.sock
state=/var/lib/martlet-node
# One file for each fact. `kept` belongs to the cluster's data, and `changes` exists from the first change to the removal.
kept=$state/kept
changes=$state/changes
# On a node that has joined another machine's cluster, it has the address of that machine.
server_record=$changes/server
# The kubelet's --node-ip, unless it chooses the address.
address_file=$changes/kubelet.env
# Sorts first, so that the user's own resolvConf overrides it.
resolver_file=$settings/kubelet.conf.d/00-resolver.conf
proxy_file=$settings/proxy.env
check_manifest=/etc/kubernetes/manifests/martlet-setup-check.yaml
units=/etc/systemd/system
service_flags=$units/martlet.service.d/setup.conf
# containerd takes the first file by name: a network plugin's comes before this one, and Podman's after it.
cni_file=/etc/cni/net.d/50-martlet.conflist

export PATH=$PATH:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin LC_ALL=C
export NO_PROXY=$endpoint,${NO_PROXY:-${no_proxy:-}}

say() { printf '==> %s\n' "$*" >&2; }
fail() { printf '%s\n' "$*" >&2; exit 1; }

# Shows a command's output only if it fails.
quietly() { # command...
    local output
    output=$("$@" 2>&1 </dev/null) || { printf '%s\n' "$output" >&2; return 1; }
}

# Replaces one of setup's own files with standard input. A power loss leaves the old or the new one.
put() { # path [mode]
    local new
    new=$(dirname "$1")/.martlet-new
    mkdir -p "$(dirname "$1")"
    # The content may be secret.
    (umask 077 && rm -f "$new" && cat >"$new")
    chmod "${2:-644}" "$new"
    sync "$new"
    mv -fT "$new" "$1"
}

# A repeated run keeps what the first one has found.
remember() { [ -e "$1" ] || put "$1" <<<"$2"; } # file value
recall() { [ ! -e "$1" ] || cat "$1"; }         # file

# A node reaches its cluster directly.
without_proxy() ( # command...
    unset {HTTP,HTTPS,ALL}_PROXY {http,https,all}_proxy
    "$@"
)

kubectl() { without_proxy "$binaries/kubectl" --kubeconfig "$kubeconfig" --cache-dir "${work:?}/cache" "$@"; }
# kubeadm looks for the kubelet on the PATH. It would copy a proxy's URL, with its password, into kube-proxy's DaemonSet.
kubeadm() { PATH=$binaries:$PATH without_proxy "$binaries/kubeadm" "$@"; }

has_unit() { systemctl cat "$1" >/dev/null 2>&1; }
is_in_container() { systemd-detect-virt --container --quiet; }

# Prints the file with the machine's name servers. Pods cannot reach systemd-resolved, which listens on loopback.
resolv_conf() {
    if systemctl is-active --quiet systemd-resolved; then echo /run/systemd/resolve/resolv.conf; else echo /etc/resolv.conf; fi
}

service_step() { "$martlet" setup-step "$1" --config "$config" --data-dir "$data" --state "$state"; } # step

# Deletes files and directories, unless something is mounted there. Follows no link at or below them.
delete() { [ $# = 0 ] || "$martlet" setup-step delete -- "$@"; } # path...

# Sets `paths` to what the kubelet and kubeadm have in the kubelet's directory. The user may have other files there.
find_kubelet_files() {
    paths=(/var/lib/kubelet/{pods,plugins,plugins_registry,pod-resources,device-plugins,image_manager,pki/kubelet*}
        /var/lib/kubelet/{config.yaml,instance-config.yaml,kubeadm-flags.env,*_manager_state,*_pods_state}
        /var/lib/kubelet/checkpoints/checkpoint-*_*-????-??-??T*.tar)
}

# Sets `paths` to the volumes' directories, and the files that name their claims.
find_volumes() { paths=("$volumes"/pvc-????????-????-????-????-????????????{,.claim}); }

# Prints the address from which this machine reaches another one; nothing without a route, or for loopback.
source_address() { # address
    [[ ! $(ip -4 -oneline route get "$1" 2>&1) =~ \ src\ ([0-9.]+) || ${BASH_REMATCH[1]} = 127.* ]] || echo "${BASH_REMATCH[1]}"
}

has_address() { [ -n "$(ip -4 -oneline address show to "$1/32")" ]; } # address

# Prints the address with which the node has joined, or the present route's while the machine lacks that one.
joined_address() { # server
    local first
    first=$(recall "$changes/follows-route")
    if [ -n "$first" ] && has_address "$first"; then echo "$first"; else source_address "$1"; fi
}

# shellcheck shell=bash
# What makes a node of a machine with containerd and a kubelet. `martlet setup` and tools/nodes share it, and define
# `kubectl` and `fail`.

has_cgroup_v2() { [ -e /sys/fs/cgroup/cgroup.controllers ]; }

# Prints a node's pod CIDRs, once it has them.
pod_ranges() { # node
    local ranges
    for _ in $(seq 600); do
        ranges=$(kubectl get node "$1" --ignore-not-found -o jsonpath='{.spec.podCIDRs[*]}')
        [ -z "$ranges" ] || { echo "$ranges" && return; }
        sleep 0.2
    done
    fail "the node $1 has no pod CIDR: see the server's log"
}

# Prints a network in which each pod has a link to its node. A reboot frees all addresses.
cni_configuration() { # masquerade pod-CIDR...
    local range ranges='' routes=''
    for range in "${@:2}"; do
        ranges+="${ranges:+, }[{\"subnet\": \"$range\"}]"
        [[ $range = *:* ]] && range=::/0 || range=0.0.0.0/0
        routes+="${routes:+, }{\"dst\": \"$range\"}"
    done
    cat <<END
{"cniVersion": "0.4.0", "name": "martlet", "plugins": [
    {"type": "ptp", "ipMasq": $1, "ipam": {"type": "host-local", "dataDir": "/run/martlet-node/addresses",
        "routes": [$routes], "ranges": [$ranges]}},
    {"type": "portmap", "capabilities": {"portMappings": true}}]}
END
}

# Prints the configuration for `kubeadm init phase addon all`, which installs kube-proxy and CoreDNS.
addon_configuration() { # kube-proxy-version is-in-container
    kubectl -n kube-system get configmap kubeadm-config -o jsonpath='{.data.ClusterConfiguration}' \
        | sed -e /^certificatesDir:/d -e "s/^kubernetesVersion: .*/kubernetesVersion: $1/"
    # On a node, kubeadm would take the CA's certificate for the files of an incomplete control plane.
    printf '%s\n' '' 'certificatesDir: /nonexistent'
    # These limits belong to the container's host.
    [ "$2" = false ] || printf '%s\n' '' --- 'apiVersion: kubeproxy.config.k8s.io/v1alpha1' \
        'kind: KubeProxyConfiguration' 'conntrack: {maxPerCore: 0, min: 0}'
}

# shellcheck shell=bash
# What makes a node of a machine with containerd and a kubelet. `martlet setup` and tools/nodes share it, and define
# `kubectl`.

has_cgroup_v2() { [ -e /sys/fs/cgroup/cgroup.controllers ]; }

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

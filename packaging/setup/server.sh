# shellcheck shell=bash disable=SC2154
# The steps that only a cluster's first machine has.

# Does what the Debian package does, for an installation from the archive or the source.
provide_service() {
    getent group martlet >/dev/null || groupadd --system martlet
    getent passwd martlet >/dev/null \
        || useradd --system --gid martlet --home-dir "$data" --no-create-home --shell /usr/sbin/nologin martlet
    # A purge of the package leaves the directory to root.
    [[ -d /var/backups/martlet && ! -O /var/backups/martlet ]] \
        || install -d -m 0700 -o martlet -g martlet /var/backups/martlet
    [[ -e $config || -L $config ]] || { remember "$kept/own-config" '' && put "$config" <"$share/config.yaml"; }
    has_unit martlet.service || remember "$changes/own-unit" ''
    [ ! -e "$changes/own-unit" ] || put "$units/martlet.service" <"$share/martlet.service"
}

# A second controller would fight with one that is at work, such as MetalLB.
has_other_load_balancers() {
    local lines
    # One line for each Service with an address, with its conditions.
    lines=$(kubectl get services --all-namespaces -o go-template='{{range .items}}
        {{- if and (not .spec.loadBalancerClass) .status.loadBalancer.ingress}}
        {{- .metadata.name}} {{range .status.conditions}}{{.type}} {{end}}{{"\n"}}{{end}}{{end}}') \
        || fail "the cluster's Services cannot be listed"
    [ -n "$lines" ] && grep -qv ' martlet.dev/NodeAddresses ' <<<"$lines"
}

start_server() {
    local range
    say "starting Martlet"
    provide_service
    # These records belong to the data.
    if [ ! -e "$kubeconfig" ]; then
        put "$kept/service-cluster-ip-range" <<<"$services"
        put "$kept/node-load-balancers" <<<true
    fi
    put "$service_flags" <<END
# martlet setup writes this file. Settings belong in $config.
[Service]
ExecStart=
ExecStart=/bin/bash $share/serve
SyslogIdentifier=martlet
END
    start_service martlet
    cluster=$(kubectl get namespace kube-system -o jsonpath='{.metadata.uid}')
    range=$(kubectl get servicecidr kubernetes -o jsonpath='{.spec.cidrs[*]}' | tr ' ' ,)
    put "$kept/service-cluster-ip-range" <<<"$range"
    if [ "$range" != "$services" ]; then
        say "the existing data has the Service CIDR $range"
        read_plan service_step plan
        [ ${#problems[@]} = 0 ] || fail "${problems[@]}"
    fi
    [ ! -e "$kept/node-load-balancers" ] || return 0
    if has_other_load_balancers; then
        say "another controller assigns the addresses of LoadBalancer Services, and keeps doing so"
        put "$kept/node-load-balancers" <<<false
    else
        put "$kept/node-load-balancers" <<<true
        start_service martlet
    fi
}

# Adds the class once, so that the user's choice of a default stays.
add_storage_class() {
    local classes
    [ "$(recall "$kept/storage-class")" != "$cluster" ] || return 0
    classes=$(kubectl get storageclasses --no-headers --ignore-not-found)
    if grep -qE '^node-local | \(default\) ' <<<"$classes"; then say "keeping the cluster's StorageClasses"
    else quietly kubectl create -f "$share/storage-class.yaml"
    fi
    put "$kept/storage-class" <<<"$cluster"
}

# Adds the rule that rejects NetworkPolicies only once, so that a lifted one stays lifted. The Nodes decide whether it applies.
prepare_for_nodes() {
    local found
    found=$(kubectl get validatingadmissionpolicy martlet-network-policies --ignore-not-found -o name)
    quietly kubectl apply -f "$share/nodes.yaml" ${found:+'--selector=martlet.dev/applied!=once'}
}

join_own_cluster() {
    local command words
    # kubeadm rejects the name of a node that is ready.
    systemctl stop kubelet
    quietly kubectl delete node "$node" --ignore-not-found
    command=$("$martlet" token create --kubeconfig "$kubeconfig" --ttl 15m --print-join-command)
    read -ra words <<<"$command"
    join_cluster "${words[2]}" "${words[4]}" "${words[6]}"
    quietly "$martlet" token delete --kubeconfig "$kubeconfig" "${words[4]%.*}"
    put "$changes/joined" <<<"$cluster"
}

proxy_uid() { kubectl -n kube-system get "$1" kube-proxy --ignore-not-found -o jsonpath='{.metadata.uid}'; } # resource

# A repeated run keeps the user's changes of kube-proxy and CoreDNS, unless kubeadm is another minor version or kube-proxy's
# ConfigMap was deleted.
install_addons() {
    local in_container=false earlier wanted image
    earlier=$(recall "$changes/addons")
    wanted="$cluster $version $pods $(proxy_uid configmap)"
    [ "$earlier" != "$wanted" ] || return 0
    if [[ $earlier = "$cluster ${version%.*}."*" $pods ${wanted##* }" && -n $(proxy_uid daemonset) ]]; then
        image=$(kubectl -n kube-system get daemonset kube-proxy -o jsonpath='{.spec.template.spec.containers[0].image}')
        image=${image%:*}:${version%%[-+]*}
        # The old pod stops before the new one pulls its image.
        if need_image "$image"; then
            say "changing kube-proxy to $version"
            quietly kubectl -n kube-system set image daemonset/kube-proxy "kube-proxy=$image"
            put "$changes/addons" <<<"$wanted"
        else say "keeping kube-proxy, because $image cannot be pulled: import it, and run the command again"
        fi
        return
    fi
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

has_succeeded() { kubectl -n kube-system wait "pod/$1" --for=jsonpath='{.status.phase}=Succeeded' --timeout=20s; } # pod

# Whether the user's cordon or taint leaves CoreDNS without a node, as after a drain of the only one.
is_dns_kept_off() {
    local taints states
    taints=$(kubectl get node "$node" -o jsonpath='{.spec.taints[*].key}') || return
    # The other taints with this prefix are the node's own troubles.
    [[ -n $taints && ${taints//node.kubernetes.io\/unschedulable/} != *node.kubernetes.io/* ]] || return
    states=$(kubectl -n kube-system get pods --selector k8s-app=kube-dns \
        -o jsonpath='{.items[*].status.conditions[?(@.type=="PodScheduled")].status}') || return
    [[ $states = False* && $states != *True* ]]
}

check_has_ended() { # pod
    if has_succeeded "$1"; then verdict="The cluster is ready."
    else
        is_dns_kept_off || return
        verdict="The cluster is set up, but not checked: CoreDNS cannot run until you uncordon $node, or remove its taints."
    fi
}

# A pod resolves the name of its own Service, and reaches itself through it. Sets `verdict`.
check_cluster() {
    local name=martlet-setup-check
    local script="echo reached >/tmp/index.html; httpd -p 8080 -h /tmp"
    script+="; until timeout 2 wget -qO- http://$name.kube-system.svc.cluster.local; do sleep 0.5; done"
    say "waiting for a pod to resolve and reach a Service"
    quietly kubectl -n kube-system delete "pod/$name" "service/$name" --ignore-not-found --timeout=120s
    if is_full; then
        verdict="The cluster is set up, but not checked: $node has no room for another pod."
        return
    fi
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
  nodeName: "$node"
  tolerations: [{operator: Exists}]
  containers: [{name: check, image: "$check_image", command: [sh, -c, "$script"]}]
END
    quietly kubectl -n kube-system wait serviceaccount/default --for=create --timeout=120s
    quietly kubectl -n kube-system create -f "$work/check.yaml"
    if ! await "$check_seconds" obstacles check_has_ended "$name"; then
        kubectl -n kube-system get pods >&2
        kubectl get events --all-namespaces --field-selector type=Warning | tail -n 10 >&2
        fail "the pod kube-system/$name has not reached its Service: see its log, and journalctl -u kubelet"
    fi
    # The server must reach the kubelet too.
    is_dns_kept_off || quietly kubectl -n kube-system logs "$name"
    quietly kubectl -n kube-system delete "pod/$name" "service/$name" --wait=false
}

install_cluster() {
    local verdict
    record_start
    remember "$changes/was-enabled" "$(systemctl is-enabled martlet 2>/dev/null || true)"
    remember "$changes/was-active" "$(systemctl is-active martlet || true)"
    put "$kept/cluster-cidr" <<<"$pods"
    install_packages
    keep_packages
    install_binaries
    start_server
    prepare_for_nodes
    start_containerd
    prepare_kubelet
    if [ "$(recall "$changes/joined")" = "$cluster" ]; then start_service kubelet; else join_own_cluster; fi
    start_pod_network
    install_addons
    add_storage_class
    check_cluster
    cat <<END
$verdict To use kubectl:

    mkdir -p ~/.kube && (umask 077 && sudo cat $kubeconfig >~/.kube/martlet)
    export KUBECONFIG=~/.kube/martlet
    kubectl get nodes

To add a node, install Martlet on it, and run the command that this prints there as root:

    martlet token create --print-setup-command
END
}

# shellcheck shell=bash
# Fetches the real clients that Tests/EndToEnd uses. Sourced after tools/dependencies.sh; `here` is the checkout.

clients=${here:?is the checkout}/.build/clients

need_client_packages() {
    need_packages curl python3-venv python3-yaml nghttp2-client iproute2 nftables gcc libc6-dev binutils chromium \
        libcurl4-openssl-dev libprotobuf-dev make protobuf-c-compiler protobuf-compiler
}

# Without CI, the tests of a missing client are skipped.
missing_client() { # name
    [ -z "${CI:-}" ] || fail "$1 could not be fetched, and CI must run its tests"
    say "$1 could not be fetched: its tests are skipped"
}

# Installs packages from PyPI unless their modules can be imported.
need_python() { # modules package...
    "$clients/venv/bin/python" -c "import $1" 2>/dev/null || "$clients/venv/bin/pip" install -q "${@:2}"
}

# Kubernetes' own components, from conda-forge.
fetch_kubernetes() {
    [ -z "${MARTLET_KUBERNETES:-}" ] && [ ! -x "$clients/kubernetes/bin/kube-apiserver" ] || return 0
    command -v micromamba >/dev/null \
        && micromamba create --yes --quiet --prefix "$clients/kubernetes" --override-channels --channel conda-forge \
            'kubernetes-server=1.34' >/dev/null
}

fetch_clients() {
    local suite program
    fetch_kubectl bookworm kubernetes-client "$clients/kubectl-1.20" || missing_client "kubectl 1.20"
    fetch_kubectl sid kubectl "$clients/kubectl-new" || missing_client "a newer kubectl"
    [ -x "$clients/venv/bin/python" ] || python3 -m venv "$clients/venv"
    need_python "pytest, pytest_timeout, xdist, kubernetes, yaml" pytest pytest-timeout pytest-xdist kubernetes pyyaml
    need_python "grpc_tools, grpc_health, grpc_reflection" \
        grpcio grpcio-tools grpcio-health-checking grpcio-reflection || missing_client "the gRPC client"
    need_python "helm_python, kopf, kr8s, lightkube" helm-python-sdk kopf kr8s lightkube \
        || missing_client "Helm or an operator library"
    fetch_kubernetes || missing_client "Kubernetes (put micromamba on the PATH, or set MARTLET_KUBERNETES)"
    for suite in bookworm:3.4 trixie:3.5; do
        for program in server:etcd client:etcdctl; do
            fetch_program "${suite%:*}" "etcd-${program%:*}" "$clients/etcd-${suite#*:}" "${program#*:}" \
                || fail "${program#*:} ${suite#*:} could not be fetched from Debian ${suite%:*}"
        done
    done
}

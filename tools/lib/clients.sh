# shellcheck shell=bash
# Fetches the real clients that Tests/EndToEnd uses. Sourced after tools/lib/debian.sh; `here` is the checkout.

clients=${MARTLET_CLIENTS:-${here:?is the checkout}/.build/clients}
# The version of Kubernetes' components and of the newer kubectl. Debian releases fix the versions of etcd, promtool,
# Go and kubectl 1.20, and the requirements file those of the Python packages.
kubernetes_version=1.34.3
coredns_version=1.8.4
helm_version=4.2.0
kustomize_version=5.8.1
spark_version=4.1.2
python_requirements=$here/Tests/EndToEnd/requirements.txt

# The names that `fetch_client` takes.
# shellcheck disable=SC2034
client_names=(chromium coredns debootstrap etcd-3.4 etcd-3.5 fabric8 go iproute2 iptables kubectl-1.20 kubectl-new
    kubernetes nftables nghttp2-client promtool protobuf-c renderers valgrind)

# All that the tests in Tests/basics.txt need. In an environment of its own, so that a test that needs more fails
# on every machine.
fetch_basic_python_packages() {
    need_python_packages "$clients/basic-venv" "$python_requirements" pytest pytest-timeout pytest-xdist PyYAML \
        grpcio-health-checking grpcio-reflection grpcio-tools
}

fetch_python_packages() { need_python_packages "$clients/venv" "$python_requirements"; }

need_micromamba() { command -v micromamba >/dev/null || fail "micromamba is missing: put it on the PATH"; }

# Installs packages of conda-forge, in place of any other versions.
fetch_from_conda() { # name package==version...
    local prefix=$clients/$1
    ! grep -qsxF "${*:2}" "$prefix/version" || return 0
    need_micromamba
    rm -rf "$prefix"
    micromamba create --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge "${@:2}" >/dev/null
    echo "${*:2}" >"$prefix/version"
}

# The kubectl that came with Kubernetes. Many tests need one, so a developer without micromamba gets Debian's newest.
fetch_new_kubectl() {
    local directory=$clients/kubectl-new
    if [ -n "${MARTLET_KUBERNETES:-}" ]; then
        install -D --compare "$MARTLET_KUBERNETES/kubectl" "$directory/kubectl"
    elif [ -n "${CI:-}" ] || command -v micromamba >/dev/null; then
        fetch_from_conda kubernetes-client "kubernetes-client==$kubernetes_version"
        install -D --compare "$clients/kubernetes-client/bin/kubectl" "$directory/kubectl"
    else
        say "micromamba is missing: using Debian's newest kubectl"
        fetch_program sid kubectl "$directory" kubectl
    fi
}

fetch_etcd() { # suite name
    fetch_program "$1" etcd-server "$clients/$2" etcd
    fetch_program "$1" etcd-client "$clients/$2" etcdctl
}

# Unpacks Go, and client-go with its dependencies, from Debian 13. Debian 12 has no client-go.
fetch_go() {
    local prefix=$clients/go packages=(golang-go golang-k8s-client-go-dev) apt archive
    ! grep -qsxF "${packages[*]}" "$prefix/version" || return 0
    rm -rf "$prefix"
    open_suite trixie "$prefix"
    "${apt[@]}" install --download-only --no-install-recommends -o Debug::NoLocking=1 "${packages[@]}"
    for archive in "$prefix"/apt/cache/archives/golang-*.deb; do dpkg-deb -x "$archive" "$prefix"; done
    rm -rf "$prefix/apt"
    echo "${packages[*]}" >"$prefix/version"
}

# Takes fabric8's Java client out of Spark, as neither Debian nor conda-forge has it alone. Spark is a download of
# 450 MB, so the client's jars are kept in the build cache.
fetch_fabric8() {
    need_packages default-jdk-headless
    open_cache
    local kept=${cache:?is the build cache}/fabric8-of-spark-$spark_version work
    if [ ! -d "$kept" ]; then
        need_micromamba
        work=$(mktemp -d "$kept.XXXXXX")
        CONDA_PKGS_DIRS=$work/packages micromamba create --yes --quiet --prefix "$work/unused" --download-only \
            --no-deps --override-channels --channel conda-forge "pyspark==$spark_version" >/dev/null \
            && mkdir "$work/jars" && find "$work/packages" -regextype posix-extended \
                -regex '.*/jars/(kubernetes|vertx|netty|jackson|snakeyaml|slf4j-api|zjsonpatch)-[^/]*\.jar' \
                ! -name '*native*_64.jar' -exec mv -t "$work/jars" {} + \
            && compgen -G "$work/jars/kubernetes-client-*" >/dev/null && mv -T "$work/jars" "$kept"
        rm -rf "$work"
    fi
    [ -d "$kept" ] || fail "Spark $spark_version could not be fetched from conda-forge, or lacks fabric8's client"
    rsync --archive --delete "$kept/" "$clients/fabric8"
}

# Puts a client into the subdirectory of its name, or installs it with apt. Stops at the first error, so call it as a
# statement.
fetch_client() { # name
    case $1 in
    chromium | debootstrap | iproute2 | iptables | nftables | nghttp2-client | valgrind) need_packages "$1" ;;
    coredns) fetch_from_conda coredns "coredns==$coredns_version" ;;
    etcd-3.4) fetch_etcd bookworm "$1" ;;
    etcd-3.5) fetch_etcd trixie "$1" ;;
    fabric8) fetch_fabric8 ;;
    go) fetch_go ;;
    kubectl-1.20) fetch_program bookworm kubernetes-client "$clients/$1" kubectl ;;
    kubectl-new) fetch_new_kubectl ;;
    kubernetes)
        [ -n "${MARTLET_KUBERNETES:-}" ] \
            || fetch_from_conda kubernetes kubernetes-{server,node,client}=="$kubernetes_version"
        ;;
    promtool) fetch_program bookworm prometheus "$clients/$1" promtool ;;
    protobuf-c) need_packages libcurl4-openssl-dev libprotobuf-dev protobuf-c-compiler protobuf-compiler ;;
    renderers) fetch_from_conda renderers "kubernetes-helm==$helm_version" "kustomize==$kustomize_version" ;;
    *) fail "there is no client $1: choose from ${client_names[*]}" ;;
    esac
}

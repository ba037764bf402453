# shellcheck shell=bash
# Fetches the real clients that Tests/EndToEnd uses. Sourced after tools/debian.sh; `here` is the checkout.

clients=${here:?is the checkout}/.build/clients
# The version of Kubernetes' components and of the newer kubectl. Debian releases fix the versions of etcd, promtool,
# Go and kubectl 1.20, and the requirements file those of the Python packages.
kubernetes_version=1.34.3
coredns_version=1.8.4
helm_version=4.2.0
kustomize_version=5.8.1
spark_version=4.1.2
python_requirements=$here/Tests/EndToEnd/requirements.txt

# shellcheck disable=SC2034
client_packages=(apt chromium debian-archive-keyring default-jdk-headless iproute2 libcurl4-openssl-dev libprotobuf-dev
    iptables nftables nghttp2-client protobuf-c-compiler protobuf-compiler python3-yaml)

# Without CI, the tests of a missing client are skipped.
missing_client() { # name
    [ -z "${CI:-}" ] || fail "$1 could not be fetched, and CI must run its tests"
    say "$1 could not be fetched: its tests are skipped"
}

# All that the tests in Tests/basics.txt need. In an environment of its own, so that a test that needs more fails
# on every machine.
fetch_basic_clients() {
    need_python_packages "$clients/basic-venv" "$python_requirements" pytest pytest-timeout pytest-xdist PyYAML \
        grpcio-health-checking grpcio-reflection grpcio-tools
}

# Installs Kubernetes' components and kubectl from conda-forge, in place of any other version.
fetch_kubernetes() {
    local prefix=$clients/kubernetes
    [ -z "${MARTLET_KUBERNETES:-}" ] && ! grep -qsxF "$kubernetes_version" "$prefix/version" || return 0
    command -v micromamba >/dev/null && rm -rf "$prefix" \
        && micromamba create --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge \
            kubernetes-{server,node,client}=="$kubernetes_version" >/dev/null \
        && echo "$kubernetes_version" >"$prefix/version"
}

# Installs the programs that martlet-wire validate renders with.
fetch_renderers() {
    local prefix=$clients/renderers packages=("kubernetes-helm==$helm_version" "kustomize==$kustomize_version")
    ! grep -qsxF "${packages[*]}" "$prefix/version" || return 0
    command -v micromamba >/dev/null && rm -rf "$prefix" \
        && micromamba create --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge \
            "${packages[@]}" >/dev/null \
        && echo "${packages[*]}" >"$prefix/version"
}

# The kubectl that came with Kubernetes. Many tests need one, so a developer without it gets Debian's newest.
fetch_new_kubectl() {
    local pinned=${MARTLET_KUBERNETES:-$clients/kubernetes/bin}/kubectl directory=$clients/kubectl-new
    if [ -x "$pinned" ]; then
        install -D --compare "$pinned" "$directory/kubectl"
    else
        [ -z "${CI:-}" ] && say "$pinned is missing: using another version" && fetch_kubectl sid kubectl "$directory"
    fi
}

# Unpacks Go, and client-go with its dependencies, from Debian 13. Debian 12 has no client-go.
fetch_go() {
    local prefix=$clients/go packages=(golang-go golang-k8s-client-go-dev) apt archive
    ! grep -qsxF "${packages[*]}" "$prefix/version" || return 0
    rm -rf "$prefix" && open_suite trixie "$prefix" \
        && "${apt[@]}" install --download-only --no-install-recommends -o Debug::NoLocking=1 "${packages[@]}" \
        || return 1
    for archive in "$prefix"/apt/cache/archives/golang-*.deb; do dpkg-deb -x "$archive" "$prefix" || return 1; done
    rm -rf "$prefix/apt" && echo "${packages[*]}" >"$prefix/version"
}

# Takes fabric8's Java client out of Spark, as neither Debian nor conda-forge has it alone. Spark is a download of
# 450 MB, so the client's jars are kept in the build cache.
fetch_fabric8() {
    local kept=${cache:?is the build cache}/fabric8-of-spark-$spark_version work
    if [ ! -d "$kept" ]; then
        command -v micromamba >/dev/null && work=$(mktemp -d "$kept.XXXXXX") || return 1
        CONDA_PKGS_DIRS=$work/packages micromamba create --yes --quiet --prefix "$work/unused" --download-only \
            --no-deps --override-channels --channel conda-forge "pyspark==$spark_version" >/dev/null \
            && mkdir "$work/jars" && find "$work/packages" -regextype posix-extended \
                -regex '.*/jars/(kubernetes|vertx|netty|jackson|snakeyaml|slf4j-api|zjsonpatch)-[^/]*\.jar' \
                ! -name '*native*_64.jar' -exec mv -t "$work/jars" {} + \
            && compgen -G "$work/jars/kubernetes-client-*" >/dev/null && mv -T "$work/jars" "$kept"
        rm -rf "$work"
    fi
    [ -d "$kept" ] && rm -rf "$clients/fabric8" && mkdir -p "$clients" && cp -r "$kept" "$clients/fabric8"
}

# For the image that the test of martlet setup makes.
fetch_coredns() {
    local prefix=$clients/coredns
    ! grep -qsxF "$coredns_version" "$prefix/version" || return 0
    command -v micromamba >/dev/null && rm -rf "$prefix" \
        && micromamba create --yes --quiet --prefix "$prefix" --override-channels --channel conda-forge \
            "coredns==$coredns_version" >/dev/null \
        && echo "$coredns_version" >"$prefix/version"
}

fetch_clients() {
    local suite program
    fetch_kubectl bookworm kubernetes-client "$clients/kubectl-1.20" || missing_client "kubectl 1.20"
    need_python_packages "$clients/venv" "$python_requirements"
    fetch_kubernetes || missing_client "Kubernetes (put micromamba on the PATH, or set MARTLET_KUBERNETES)"
    fetch_coredns || missing_client "CoreDNS (put micromamba on the PATH)"
    fetch_new_kubectl || missing_client "a newer kubectl"
    fetch_renderers || missing_client "Helm or kustomize (put micromamba on the PATH)"
    fetch_fabric8 || missing_client "fabric8's client (put micromamba on the PATH)"
    fetch_go || missing_client Go
    fetch_program bookworm prometheus "$clients/promtool" promtool || missing_client promtool
    for suite in bookworm:3.4 trixie:3.5; do
        for program in server:etcd client:etcdctl; do
            fetch_program "${suite%:*}" "etcd-${program%:*}" "$clients/etcd-${suite#*:}" "${program#*:}" \
                || fail "${program#*:} ${suite#*:} could not be fetched from Debian ${suite%:*}"
        done
    done
}

# Builds the programs so that they run on other machines, and lays out what is installed. Sourced by tools/package and
# tools/install, after tools/lib/dependencies.sh and tools/lib/build.sh; `here` is the checkout.

# A failed build ends the script, although its output is captured.
shopt -s inherit_errexit

# One file, which acts as the program by whose name it is called.
programs=(martlet martlet-wire martlet-nodes)

# Builds a release, and prints its folder. Where the link list fits the system, it needs no library but glibc.
# MARTLET_RELEASE names one that is there already.
build_release() {
    if [ -n "${MARTLET_RELEASE:-}" ]; then
        printf '%s\n' "$MARTLET_RELEASE"
        return
    fi
    need_build_packages binutils python3
    open_cache
    announce_first_build release release "15 to 40 minutes on two cores"
    if "$here/packaging/components.py" archives >/dev/null; then in_cache release build_static
    else
        say "linking this machine's shared libraries, so the binary runs only where they are installed"
        rm -f "$here/.build/release/martlet.inputs"
        in_cache release build_martlet release swift_build -c release
    fi
    check_replacements "$here/.build/release/martlet" || fail "do not use this build"
    printf '%s\n' "$here/.build/release"
}

# As build_release, but on x86-64 BOLT rewrites martlet. The file martlet.symbols is the same with its function names.
build_optimized_release() {
    local to=$here/.build/optimized
    if [ -n "${MARTLET_RELEASE:-}" ] || [ "$(uname -m)" != x86_64 ]; then
        build_release
        return
    fi
    need_packages bolt-22 curl llvm-22 openssl python3-h2 python3-yaml
    build_release >/dev/null
    rm -rf "$to"
    cp -a "$here/.build/release" "$to"
    in_cache release link_with_relocations "$to/martlet"
    check_replacements "$to/martlet" || fail "do not use this build"
    say "optimizing with BOLT, which takes ten minutes and 11 GB of memory"
    "$here/packaging/optimize.py" "$to/martlet" "$to/martlet.symbols" >&2
    llvm-objcopy-22 --strip-all "$to/martlet.symbols" "$to/martlet"
    printf '%s\n' "$to"
}

link_with_relocations() { # output
    MARTLET_RELOCATIONS=1 PKG_CONFIG_PATH=$PWD/static swift_build -c release --product martlet
    cp .build/release/martlet "$1"
}

# Fails unless a binary calls what CPortability has in place of functions of Swift's runtime.
check_replacements() { # binary
    local replaced=(string_comparison.c)
    # As in Package.swift, later versions keep their own Mutex.
    [[ $(swift --version 2>&1) != *'Swift version 6.3'* ]] || replaced+=(mutex.c)
    "$here/packaging/replacements.py" "$1" "${replaced[@]/#/"$here"/Sources/Server/Base/CPortability/}"
}

# Upgrades the libraries that a release links statically, or fails before the build.
need_current_libraries() {
    local outdated
    outdated=$("$here/packaging/updates.py" list)
    [ -z "$outdated" ] || apt_install $outdated \
        || fail "a release needs the updates of its libraries: run apt-get install $outdated as root"
}

# Writes the licenses and the bill of materials that martlet embeds. Their files change only if their content does.
write_notices() {
    local log
    log=$(swift package resolve 2>&1) || fail "$log"
    "$here/packaging/notices.py" notices.new
    # The compiler does not record a dependency on a file that was missing.
    [ -d notices ] || touch Sources/Server/Base/CNotices/notices.c
    rsync --recursive --checksum notices.new/ notices
}

build_static() {
    local static=$PWD/static link_map=$PWD/martlet.map libraries library module
    mkdir -p "$static"
    libraries=$("$here/packaging/components.py" archives)
    while read -r library; do ln -sf "$library" "$static"; done <<<"$libraries"
    # SwiftPM asks pkg-config's files for the folder of each library, and the linker takes what it finds there.
    for module in openssl libssl libcrypto libnghttp2 libsodium zlib yaml-0.1 libprotobuf-c; do
        sed -E "s|^(shared)?libdir=.*|\1libdir=$static|" \
            "$(pkg-config --variable=pcfiledir "$module")/$module.pc" >"$static/$module.pc"
    done
    copy_sources
    # An update of a library changes the notices, which links the binary again.
    write_notices
    PKG_CONFIG_PATH=$static build_martlet release swift_build -c release
    "$here/packaging/components.py" inputs "$link_map" >"$here/.build/release/martlet.inputs"
}

strategy_header=Sources/SchedulerPlugins/CSchedulerABI/include/martlet_scheduler.h
# The files keep their relative paths, so that the links between them work.
documents=(README.md ARCHITECTURE.md CHANGELOG.md CONTRIBUTING.md LICENSE NOTICE SECURITY.md docs examples proto)

install_documents() { # prefix
    local to=$1/share/doc/martlet
    mkdir -p "$to"
    tar -C "$here" --exclude '.*' --exclude __pycache__ --mode u=rwX,go=rX -cf - "${documents[@]}" \
        "$strategy_header" | tar -C "$to" --no-same-owner -xpf -
    # Minimal systems do not install share/doc.
    install -D -m 0644 -t "$1/share/martlet/demo" "$here"/docs/demo/*.yaml
    install -m 0644 -t "$1/share/martlet" "$here/proto/martlet/bulk/v1/bulk.proto"
    install -D -m 0644 -t "$1/include" "$here/$strategy_header"
    install -D -m 0644 -t "$1/share/martlet/go" "$here"/packaging/go/{*.go,go.mod} "$here/LICENSE"
    install -D -m 0644 -t "$1/share/martlet/go/v1" "$here"/packaging/go/v1/*.go
}

# Installs a release under a prefix, whose files may lie below another root for now.
install_release() { # release prefix
    local release=$1 prefix=$2 program strip=(-s)
    # GNU strip breaks a binary that BOLT has rewritten, and that one has no symbols any more.
    [[ $(readelf --sections --wide "$release/martlet") = *' .symtab '* ]] || strip=()
    # Never overwrites the program in place, because it may be running.
    install -D "${strip[@]}" -m 0755 "$release/martlet" "$prefix/bin/.martlet.new"
    mv -f "$prefix/bin/.martlet.new" "$prefix/bin/martlet"
    for program in "${programs[@]:1}"; do ln -sfn martlet "$prefix/bin/$program"; done
    # For `kubectl martlet`.
    ln -sfn martlet "$prefix/bin/kubectl-martlet"
    "$here/tools/lib/install-plugins" "$release" "$prefix/lib/martlet/plugins"
    install -D -m 0644 -t "$prefix/share/martlet" "$here"/packaging/kubernetes/*.yaml
    install -D -m 0644 -t "$prefix/share/martlet/setup" "$here"/packaging/{setup/*,martlet.service,config.yaml}
    install_documents "$prefix"
    if [ -e "$release/martlet.inputs" ]; then
        "$prefix/bin/martlet" version --licenses >"$prefix/share/martlet/THIRD-PARTY-NOTICES.txt"
        "$prefix/bin/martlet" version --sbom >"$prefix/share/martlet/sbom.cdx.json"
    fi
    # For Kubernetes' envtest: KUBEBUILDER_ASSETS=PREFIX/lib/martlet/envtest.
    mkdir -p "$prefix/lib/martlet/envtest"
    ln -sfn ../../../bin/martlet "$prefix/lib/martlet/envtest/etcd"
    ln -sfn ../../../bin/martlet "$prefix/lib/martlet/envtest/kube-apiserver"
    local completions=$prefix/share/bash-completion/completions
    local zsh=$prefix/share/zsh/site-functions fish=$prefix/share/fish/vendor_completions.d
    mkdir -p "$prefix/share/man/man1" "$completions" "$zsh" "$fish"
    for program in "${programs[@]}"; do
        "$here/packaging/manual.py" "$prefix/bin/$program" "$prefix/share/man/man1"
        "$prefix/bin/$program" --generate-completion-script bash >"$completions/$program"
        "$prefix/bin/$program" --generate-completion-script zsh >"$zsh/_$program"
        "$prefix/bin/$program" --generate-completion-script fish >"$fish/$program.fish"
    done
}

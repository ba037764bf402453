# shellcheck shell=bash
# Builds in a cache outside the checkout, so that a new clone compiles only what differs from the last build.
# Sourced after tools/lib/dependencies.sh; `here` is the checkout.
#
# SwiftPM recognizes files by path and time, and a clone has new ones of both. So the sources are copied by content to a
# fixed path and built there. The cache holds no test results, and can be deleted at any time.
#
# MARTLET_CACHE is its directory (default: $XDG_CACHE_HOME/martlet or ~/.cache/martlet).

: "${here:?is the checkout}"
strategies=(spread bin-packing affinity)
cache_days_max=14
commit_header=Sources/Server/Base/CCommit/commit.h
# Indexes are for editors. Backtraces and profiles need only line tables.
build_flags=(--disable-index-store -Xswiftc -gline-tables-only)
# The compiler allocates many small objects. Huge pages and a larger cache of them save a tenth of its time.
compiler_tunables=glibc.malloc.hugetlb=1:glibc.malloc.tcache_count=2000:glibc.malloc.top_pad=67108864

# Prints what makes earlier results useless: the toolchain, the C libraries and the Swift packages.
cache_inputs() {
    local library probe
    id -u
    command -v swift
    swift --version 2>&1
    getconf GNU_LIBC_VERSION
    for library in "${build_libraries[@]:?}"; do
        probe_of "$library"
        pkg-config --modversion "${probe[1]}"
    done
    grep -F '.package(' "$here/Package.swift"
}

# Sets `cache` to the directory for these inputs, and removes directories that have not been used for a long time.
open_cache() {
    local root=${MARTLET_CACHE:-${XDG_CACHE_HOME:-${HOME:-}/.cache}/martlet}
    if ! mkdir -p "$root" 2>/dev/null || [ ! -w "$root" ]; then
        [ -z "${MARTLET_CACHE:-}" ] || fail "cannot write to $root: set MARTLET_CACHE to a directory of your own"
        say "cannot write to $root, so the build cache is in .build/cache; MARTLET_CACHE names another directory"
        root=$here/.build/cache
    fi
    cache=$(realpath -m "$root")/build-$(cache_inputs | sha256sum | cut -c 1-16)
    mkdir -p "$cache"
    touch "$cache"
    find "$root/" -mindepth 1 -maxdepth 1 -type d -uid "$(id -u)" -regextype posix-extended \
        -regex '.*/build-[0-9a-f]{16}' -mtime "+$cache_days_max" -exec rm -rf {} +
}

has_build() { [ -e "$cache/$1/.build/$2/martlet" ]; } # name configuration

announce_first_build() { # name configuration duration
    has_build "$1" "$2" || say "the first $2 build takes $3; later runs reuse it"
}

# Runs a command in a directory of the cache, which other checkouts cannot use meanwhile.
in_cache() { # name command...
    local directory=$cache/$1
    mkdir -p "$directory"
    (
        if ! flock -n 9; then
            say "waiting for another build in $directory"
            flock 9
        fi
        cd "$directory" || exit
        "${@:2}" 9>&-
    ) 9>"$directory.lock"
}

# Makes the current directory a copy of the package. A file keeps its time unless its content differs.
copy_sources() {
    rsync --recursive --links --checksum --delete --exclude __pycache__ --exclude "/$commit_header" \
        "$here"/{Package.swift,Sources,Tests,tools,docs,examples} .
    [ ! -f "$here/$commit_header" ] || copy_commit
}

# The copy has no .git, so its header names the commit. The header of a source archive does so already.
copy_commit() {
    local text commit
    text=$(<"$here/$commit_header")
    if [ -e "$here/.git" ]; then
        if commit=$(git -C "$here" rev-parse --verify --quiet HEAD); then
            [ -z "$(git -C "$here" --no-optional-locks status --porcelain --untracked-files=no)" ] || commit+=-dirty
            text="#define MARTLET_COMMIT \"$commit\""
        else
            say "git cannot read the commit of $here, so martlet --version will not show it"
        fi
    fi
    cmp -s "$commit_header" - <<<"$text" || printf '%s\n' "$text" >"$commit_header"
}

# Names the checkout's files in place of their copies, and shortens the progress.
filter_build_output() {
    local line
    SECONDS=0
    while IFS= read -r line; do
        case $line in
        \[[0-9]*/[0-9]*\]* | 'Fetch'* | 'Comput'* | 'Creating working copy'* | 'Working copy of'* | 'Building for'*)
            show_progress "$line" ;;
        # One package is listed only to pin it, and the tests of one module need only some of the others.
        *'is not used by any target' | 'remark: Incremental compilation has been disabled'* | 'Build '*'complete!'*) ;;
        '') ;;
        *) clear_progress && printf '%s\n' "${line//"$PWD/"/"$here/"}" ;;
        esac
    done
    clear_progress
}

# Runs `swift build` in the current directory. CI doesn't trust a failure that earlier results may have caused.
swift_build() { # argument...
    local is_incremental=''
    local -x GLIBC_TUNABLES=${GLIBC_TUNABLES:-$compiler_tunables}
    [ ! -e .build/build.db ] || is_incremental=yes
    swift build "${build_flags[@]}" "$@" 2>&1 | filter_build_output >&2 && return
    [ -n "${CI:-}" ] && [ -n "$is_incremental" ] || return 1
    say "the incremental build failed: building from nothing"
    rm -rf .build Package.resolved
    swift build "${build_flags[@]}" "$@" 2>&1 | filter_build_output >&2
}

# Compiling whole modules saves a quarter of the first build's CPU time. Compiling by file keeps more cores busy, and
# repeats much less after an edit. Neither mode can use the other's results, so each has its own directory in the cache.
# Sets `debug` to the name of that directory.
choose_debug_build() {
    local default=0
    if [ "$(nproc)" -ge 4 ] || has_build incremental debug; then default=1; fi
    case ${MARTLET_INCREMENTAL:-$default} in
    0) debug=whole-modules ;;
    1) debug=incremental ;;
    *) fail "MARTLET_INCREMENTAL must be 0 or 1" ;;
    esac
}

swift_build_debug() { # argument...
    local -x MARTLET_LEAN_TESTS=1
    # SwiftPM's own entry point for tests needs an index to look for XCTest cases, of which there are none. Every build
    # has this one, because a build of the tests reuses the plan of a build of the programs.
    [ -f XCTMain.swift ] || printf 'import Testing\nawait Testing.__swiftPMEntryPoint() as Never\n' >XCTMain.swift
    # Larger batches parse a module less often.
    if [ "${debug:?is set by choose_debug_build}" = incremental ]; then
        swift_build -Xswiftc -driver-batch-size-limit -Xswiftc 100 "$@"
    else
        swift_build -Xswiftc -whole-module-optimization -Xswiftc -no-emit-module-separately-wmo \
            -Xswiftc -num-threads -Xswiftc 2 -Xswiftc -disable-batch-mode "$@"
    fi
}

# Copies built files to .build/debug or .build/release of the checkout, where no other checkout's build changes them.
copy_products() { # configuration file...
    local to=$here/.build/$1 file
    [ -d "$to" ] || rm -f "$to"
    mkdir -p "$to"
    for file in "${@:2}"; do
        # Never overwrites a file in place, because it may be running.
        cp --reflink=auto ".build/$1/$file" "$to/.new"
        mv -f "$to/.new" "$to/$file"
    done
    "$here/tools/lib/install-plugins" "$to"
}

# Builds martlet and its strategies in the current directory, and copies them to the checkout. If the caller has set
# `link_map`, the linker lists martlet's inputs in that file. `test_program` names one more product.
build_martlet() { # configuration build-command...
    local product libraries=("${strategies[@]/#/libmartlet-}")
    copy_sources
    "${@:2}" --product martlet ${link_map:+-Xlinker "-Map=$link_map"}
    for product in "${strategies[@]/#/martlet-}" ${test_program:+"$test_program"}; do "${@:2}" --product "$product"; done
    copy_products "$1" martlet "${libraries[@]/%/.so}" ${test_program:+"$test_program"}
}

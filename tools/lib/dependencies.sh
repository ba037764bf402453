# Probes for what the tools need, on any Linux. Where apt and root are available, installs what is missing.

say() { printf '==> %s\n' "$*" >&2; }
fail() { printf '%s\n' "$*" >&2; exit 1; }

# Prints the comment at the beginning of a script.
usage_of() { sed -n '2,/^[^#]/s/^# \{0,1\}//p' "$1"; }

# Sets `probe` to the kind and the name of what a Debian package provides.
probe_of() { # package
    case $1 in
    libcurl4-openssl-dev) probe=(library libcurl) ;;
    libprotobuf-dev) probe=(library protobuf) ;;
    libre2-dev) probe=(library re2) ;;
    libssl-dev) probe=(library openssl) ;;
    libyaml-dev) probe=(library yaml-0.1) ;;
    zlib1g-dev) probe=(library zlib) ;;
    lib*-dev) probe=(library "${1%-dev}") ;;
    python3) probe=(Python 3.10) ;;
    python3-venv) probe=("Python module" ensurepip) ;;
    python3-protobuf) probe=("system Python module" google.protobuf) ;;
    python3-*) probe=("system Python module" "${1#python3-}") ;;
    binutils-gold) probe=(linker ld.gold) ;;
    ca-certificates) probe=(file /etc/ssl/certs/ca-certificates.crt) ;;
    debian-archive-keyring) probe=(file /usr/share/keyrings/debian-archive-keyring.gpg) ;;
    tzdata) probe=(file /usr/share/zoneinfo/Europe/Berlin) ;;
    apt) probe=(program apt-get) ;;
    binutils) probe=(program strip) ;;
    bolt-22) probe=(program llvm-bolt-22) ;;
    default-jdk-headless) probe=(program javac) ;;
    diffutils) probe=(program cmp) ;;
    findutils) probe=(program find) ;;
    iproute2) probe=(program ip) ;;
    llvm-22) probe=(program llvm-objcopy-22) ;;
    mawk) probe=(program awk) ;;
    nftables) probe=(program nft) ;;
    nghttp2-client) probe=(program h2load) ;;
    nghttp2-server) probe=(program nghttpd) ;;
    node-typescript) probe=(program tsc) ;;
    nodejs) probe=(program node) ;;
    protobuf-c-compiler) probe=(program protoc-c) ;;
    protobuf-compiler) probe=(program protoc) ;;
    util-linux) probe=(program flock) ;;
    xz-utils) probe=(program xz) ;;
    *) probe=(program "$1") ;;
    esac
}

is_present() { # kind name
    case $1 in
    library) pkg-config --exists "$2" ;;
    Python) python3 -c "import sys; sys.exit(sys.version_info < (${2/./,}))" ;;
    "Python module") python3 -c "import $2" ;;
    "system Python module") /usr/bin/python3 -c "import $2" ;;
    # Some Swift toolchains use another linker.
    linker) command -v "$2" || clang -x c -o /dev/null - <<<'int main(void) { return 0; }' ;;
    file) [ -e "$2" ] ;;
    program) PATH=$PATH:/usr/sbin command -v "$2" ;;
    esac >/dev/null 2>&1
}

# Sets `missing` to the packages whose probes fail, and `described` to a line for each.
find_missing() { # package...
    local package probe
    missing=() described=''
    for package in "$@"; do
        probe_of "$package"
        if [[ " ${missing[*]} " = *" $package "* ]] || is_present "${probe[@]}"; then continue; fi
        missing+=("$package")
        described+=$'\n'"  ${probe[*]}"
    done
}

# Installs or upgrades packages. Fails without apt, or without the right to use it.
apt_install() { # package...
    local root=() log
    command -v apt-get >/dev/null || return 1
    [ "$(id -u)" = 0 ] || { root=(sudo) && command -v sudo >/dev/null; } || return 1
    say "installing $*"
    "${root[@]}" true || return 1
    # One unreachable source fails the update, although the others may have the packages.
    log=$({
        "${root[@]}" apt-get update -qq
        "${root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "$@"
    } 2>&1) || { printf '%s\n' "$log" >&2; return 1; }
}

# Names everything that is missing and cannot be installed, and then fails.
need_packages() { # Debian package...
    local missing described remedy=$'\n'
    find_missing "$@"
    if [ ${#missing[@]} != 0 ] && apt_install "${missing[@]}"; then find_missing "$@"; fi
    [ ${#missing[@]} != 0 ] || return 0
    if command -v apt-get >/dev/null; then remedy+="Run this as root: apt-get install ${missing[*]}"
    else remedy+="Install them with your package manager, and libraries with their headers. Debian's names: ${missing[*]}"
    fi
    fail "These dependencies are missing:$described$remedy"
}

need_swift() {
    local version
    command -v swift >/dev/null || fail "Swift is not installed: get Swift 6.3 from swift.org"
    version=$(swift --version 2>&1) || fail "Swift does not start, so install its dependencies from swift.org: $version"
    [[ $version =~ Swift\ version\ (6\.[3-9]|[7-9]) ]] || fail "Swift 6.3 or newer is needed; this is: ${version%%$'\n'*}"
}

build_libraries=(libprotobuf-c-dev libyaml-dev libssl-dev zlib1g-dev libnghttp2-dev libsodium-dev libre2-dev)
lint_packages=(git shellcheck nodejs node-typescript python3 python3-venv)

# Checks Swift, the C libraries and the caller's packages together, so that one run names all that is missing.
need_build_packages() { # package...
    local status=0
    # ISA-L is not linked, but loaded when a server needs it.
    (need_packages "${build_libraries[@]}" libisal-dev binutils-gold diffutils findutils g++ git mawk pkg-config \
        python3 rsync util-linux "$@") || status=1
    need_swift
    [ "$status" = 0 ] || exit 1
}

# Installs the named Python packages, or else all, at the versions of a requirements file. The virtual environment
# starts empty when the file or the interpreter changes.
need_python_packages() { # directory requirements [package...]
    local venv=$1 pins wanted=("${@:3}") pip=("$1/bin/python" -m pip --disable-pip-version-check -q)
    pins=$(python3 --version && echo "$venv" && cat "$2")
    if ! cmp -s "$venv/pins" - <<<"$pins"; then
        [ ! -e "$venv/pyvenv.cfg" ] || rm -rf "$venv"
        python3 -m venv "$venv"
        printf '%s\n' "$pins" >"$venv/pins"
    fi
    ! grep -qsxF -e all -e "${wanted[*]:-all}" "$venv/installed" || return 0
    if [ ${#wanted[@]} = 0 ]; then "${pip[@]}" install --no-compile --no-deps -r "$2" && "${pip[@]}" check
    else "${pip[@]}" install --no-compile -c "$2" "${wanted[@]}"
    fi || fail "pip could not install the packages of $2: check your access to PyPI, and run this again"
    echo "${wanted[*]:-all}" >>"$venv/installed"
}

# Shows a line of progress: in place on a terminal, and at growing intervals in a log. The caller sets SECONDS to 0.
show_progress() { # text
    local line
    printf -v line '  %d:%02d  %s' $((SECONDS / 60)) $((SECONDS % 60)) "$1"
    if [ -t 1 ]; then printf '\r\033[K%.79s' "$line"
    elif ((SECONDS >= ${progress_due:-30})); then
        printf '%s\n' "$line"
        progress_due=$((SECONDS + 30 + SECONDS / 8))
    fi
}

clear_progress() { if [ -t 1 ]; then printf '\r\033[K'; fi; }

# shellcheck shell=bash
# Takes programs out of Debian's archive, without root and without installing them. Sourced after
# tools/lib/dependencies.sh.
#
# MARTLET_DEBIAN_MIRROR is the archive's URL (default: the one that apt uses, on Debian).

# Exports MARTLET_DEBIAN_MIRROR. The mirror of another distribution, such as Ubuntu, has none of Debian's suites.
need_debian_mirror() {
    need_packages apt debian-archive-keyring
    # shellcheck disable=SC2016
    : "${MARTLET_DEBIAN_MIRROR:=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)}"
    [ -n "$MARTLET_DEBIAN_MIRROR" ] || fail "etcd and other test clients come from Debian, but apt has no index of it:" \
        "set MARTLET_DEBIAN_MIRROR to the URL of a Debian mirror, or on Debian run apt-get update"
    export MARTLET_DEBIAN_MIRROR
}

# Fetches the index of a Debian suite into FOLDER/apt. Sets the caller's `apt` to
# an apt-get command that sees only this suite.
open_suite() { # suite folder
    local suite=$1 folder=$2
    need_debian_mirror
    rm -rf "$folder/apt"
    mkdir -p "$folder/apt/lists/partial" "$folder/apt/cache"
    printf 'deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] %s %s main\n' \
        "$MARTLET_DEBIAN_MIRROR" "$suite" >"$folder/apt/sources.list"
    # Ignores installed packages, because another version would hide the suite's.
    apt=(apt-get -qq -o Dir::Etc::sourcelist="$folder/apt/sources.list"
        -o Dir::Etc::sourceparts=/dev/null -o Dir::Etc::preferences=/dev/null
        -o Dir::Etc::preferencesparts=/dev/null -o Dir::State::status=/dev/null
        -o Dir::State::lists="$folder/apt/lists" -o Dir::Cache="$folder/apt/cache"
        -o APT::Sandbox::User=)
    "${apt[@]}" update
}

# Extracts the program of a package of a Debian suite into a folder, without installing it. Prints nothing; fails if it
# is not available.
fetch_program() { # suite package folder program
    local suite=$1 package=$2 folder=$3 program=$4 apt
    [ -x "$folder/$program" ] && return
    open_suite "$suite" "$folder" && (cd "$folder/apt" && "${apt[@]}" download "$package") || return 1
    dpkg-deb -x "$folder"/apt/"$package"_*.deb "$folder/apt/root" || return 1
    cp "$folder/apt/root/usr/bin/$program" "$folder/$program" || return 1
    rm -rf "$folder/apt"
}

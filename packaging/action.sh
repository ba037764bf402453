#!/usr/bin/env bash
# The steps of action.yml: installs a release archive, validates manifests, and starts a control plane for the rest of the job.
# action.yml documents the inputs, which arrive as environment variables.
set -euo pipefail

fail() {
    printf '::error title=Martlet::%s\n' "$*"
    exit 1
}

check_boolean() { # name value
    [[ $2 = true || $2 = false ]] || fail "the input $1 takes true or false, not \"$2\""
}

# Sets `archive` to a local file.
fetch_archive() {
    archive=${INPUT_ARCHIVE:-}
    if [ -z "$archive" ]; then
        # The runner unpacks an action in _actions/OWNER/REPOSITORY/REF. Inside another composite action,
        # github.action_repository and github.action_ref describe that one instead.
        [[ $GITHUB_ACTION_PATH =~ .*/_actions/([^/]+/[^/]+)/(.*[^/]) ]] \
            || fail "set the input archive, because a local action has no releases"
        local repository=${BASH_REMATCH[1]} tag=${INPUT_VERSION:-${BASH_REMATCH[2]}}
        [[ $tag =~ ^v?[0-9]+\.[0-9]+\.[0-9]+ ]] \
            || fail "set the input version or archive, or use the action at a release tag such as v1.2.3"
        tag=v${tag#v}
        archive=$GITHUB_SERVER_URL/$repository/releases/download/$tag/martlet-${tag#v}-linux-$(uname -m).tar.xz
    fi
    if [[ $archive = *://* ]]; then
        curl --fail --silent --show-error --location --retry 3 --output "$work/archive" "$archive" \
            || fail "cannot download $archive"
        archive=$work/archive
    fi
    [ -f "$archive" ] || fail "there is no file $archive"
    [ -z "${INPUT_SHA256:-}" ] || [ "$(sha256sum <"$archive")" = "${INPUT_SHA256,,}  -" ] \
        || fail "the SHA-256 checksum of the archive is not $INPUT_SHA256"
}

validate() {
    local paths=() path flags
    while read -r path; do
        [ -z "$path" ] || paths+=("$path")
    done <<<"${INPUT_VALIDATE:-}"
    read -r -a flags <<<"$(tr '\n' ' ' <<<"${INPUT_VALIDATE_FLAGS:-}")"
    if [ ${#paths[@]} != 0 ]; then
        "$work/bin/martlet-wire" validate --output github "${flags[@]}" -- "${paths[@]}" </dev/null \
            || fail "the validation failed"
    elif [ ${#flags[@]} != 0 ]; then
        fail "the input validate-flags needs paths in the input validate"
    fi
}

start() {
    local words=(--simulated-nodes "$INPUT_NODES") path flags server kubeconfig
    case $INPUT_STRICT in
    true) words+=(--simulated-strict) ;;
    false) words+=(--no-simulated-strict) ;;
    esac
    while read -r path; do
        [ -z "$path" ] || words+=(--apply "$path")
    done <<<"${INPUT_APPLY:-}"
    read -r -a flags <<<"${INPUT_FLAGS//$'\n'/ }"
    # The runner stops the process at the end of the job.
    : >"$work/output"
    nohup "$work/bin/martlet" dev "${words[@]}" "${flags[@]}" </dev/null >"$work/output" 2>"$work/log" &
    server=$!
    until grep -q '^export KUBECONFIG=' "$work/output"; do
        if ! kill -0 "$server" 2>/dev/null; then
            cat "$work/log"
            fail "the control plane did not start"
        fi
        sleep 0.05
    done
    cat "$work/log"
    kubeconfig=$(sed -n 's/^ready [^ ]* kubeconfig=\(.*\) after .*/\1/p' "$work/output")
    printf 'KUBECONFIG=%s\n' "$kubeconfig" >>"$GITHUB_ENV"
    printf 'kubeconfig=%s\nlog=%s\npid=%s\n' "$kubeconfig" "$work/log" "$server" >>"$GITHUB_OUTPUT"
}

check_boolean start "$INPUT_START"
check_boolean strict "${INPUT_STRICT:-true}"
[ "$(uname -s)" = Linux ] || fail "Martlet needs a Linux runner, such as ubuntu-24.04"
work=$(mktemp -d "$RUNNER_TEMP/martlet.XXXXXX")
fetch_archive
tar -C "$work" --strip-components 1 -xf "$archive" || fail "$archive is not a release archive of Martlet"
"$work/bin/martlet" --version || fail "Martlet needs glibc 2.34 or newer, as on Ubuntu 22.04 and later"
printf '%s\n' "$work/bin" >>"$GITHUB_PATH"
validate
[ "$INPUT_START" = false ] || start

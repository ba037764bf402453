# shellcheck shell=bash
# Runs the stages of tools/test, and prints the wall and CPU time of each. Sourced after tools/lib/dependencies.sh.

stage_logs=$(mktemp -d)
declare -gA background=()

# Runs a command, which stops at its first error, and returns its status. Call it as a statement: in a condition, or
# before && or ||, bash would ignore the command's errors.
stage() { # title command...
    local title=$1 status TIMEFORMAT='%R %U %S' LC_NUMERIC=C times
    say "$title"
    times=$(mktemp -p "$stage_logs")
    set +e
    # The outer subshell has no other children, whose CPU time would count too.
    (
        { time { (set -e; "${@:2}" 2>&3 3>&-); status=$?; }; } 3>&2 2>"$times"
        exit "$status"
    )
    status=$?
    set -e
    tail -n 1 "$times" | awk -v title="$title" -v status="$status" \
        '{ printf "%6.0f s wall %6.0f s CPU  %s%s\n", $1, $2 + $3, title, status ? ": FAILED" : "" }' \
        | tee -a "$stage_logs/summary" >&2
    return "$status"
}

# Starts a stage in the background, with the CPU time that the following stages leave.
start_stage() { # title function
    say "in the background: $1"
    set -m # a process group of its own, so that it ends with all that it has started
    { renice -n 19 "$BASHPID" >/dev/null 2>&1 || true; stage "$@"; } </dev/null >"$stage_logs/$2.log" 2>&1 &
    set +m
    background[$2]=$!
}

# Waits for it, prints its output, and returns its status.
finish_stage() { # function
    local status=0
    wait "${background[$1]}" || status=$?
    unset "background[$1]"
    cat "$stage_logs/$1.log" >&2
    return "$status"
}

count_tests() { echo "$1 $2" >>"$stage_logs/counts"; } # outcome number

# Adds the skipped Swift suites and tests to the summary. CI may skip none.
report_skipped_tests() { # log
    local skipped
    skipped=$(sed -En 's/^[^ ]+ +((Suite|Test) (".*"|[^ ]+)) skipped(\.|(: ".*"))$/SKIPPED: \1\5/p' "$1")
    [ -n "$skipped" ] || return 0
    printf '%s\n' "$skipped" >>"$stage_logs/summary"
    count_tests skipped "$(wc -l <<<"$skipped")"
    [ -z "${CI:-}" ] || fail "CI must not skip tests"
}

end_stages() {
    local status=$? group
    for group in "${background[@]}"; do kill -- "-$group" 2>/dev/null || true; done
    if [ -f "$stage_logs/summary" ]; then
        say "$SECONDS s in all"
        cat "$stage_logs/summary" >&2
    fi
    [ ! -f "$stage_logs/counts" ] || awk -v status="$status" '{ count[$1] += $2 } END {
        printf "%d passed, %d failed, %d skipped%s\n", count["passed"], count["failed"], count["skipped"],
            status ? "; the run FAILED" : "" }' "$stage_logs/counts"
    rm -rf "$stage_logs"
}
trap end_stages EXIT

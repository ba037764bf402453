# shellcheck shell=bash
# Builds and runs the Swift tests in the build cache. Sourced after tools/lib/build.sh.

: "${here:?is the checkout}"
# A test that takes longer is considered to hang.
test_seconds_max=900
unit_tests=.build/debug/martletPackageTests.xctest

swift_build_tests() { swift_build_debug --build-tests; }

# The programs and strategies that end-to-end tests start.
copy_programs() {
    local libraries=(.build/debug/libmartlet-*.so)
    copy_products debug martlet martlet-nodes martlet-wire record-history "${libraries[@]##*/}"
}

build_programs() {
    copy_sources
    swift_build_debug
    copy_programs
}

build_tests() {
    copy_sources
    if [ -z "${MARTLET_TESTED_MODULE:-}" ]; then
        swift_build_tests
        copy_programs
        return
    fi
    # A package without tests builds too, and would leave the program with the tests of an earlier run.
    rm -f "$unit_tests"
    swift_build_tests
    [ -f "$unit_tests" ] || fail "no unit test imports $MARTLET_TESTED_MODULE: run a file of Tests/EndToEnd instead"
}

# Shows failures at once, and only counts the rest.
filter_test_output() {
    local line passed=0
    SECONDS=0
    while IFS= read -r line; do
        case $line in
        ✘*) clear_progress && printf '%s\n' "$line" ;;
        '✔ Test '*) show_progress "$((++passed)) tests have passed" ;;
        esac
    done
    clear_progress
}

count_unit_tests() { # outcome log
    awk -v end=" $1 after " '$2 == "Test" && $3 != "run" && $3 != "case" && index($0, end) { count++ }
        END { print count + 0 }' "$2"
}

run_unit_tests() { # --filter or --skip, with a regular expression...
    local log=$here/.build/unit-tests.log status=0 count
    # Sets and dictionaries have the same order in every run.
    local -x SWIFT_DETERMINISTIC_HASHING=1 NO_COLOR=1
    # These suites have no input without the recordings.
    [ -n "${MARTLET_SHARED:-}" ] || set -- "$@" --skip 'WireTests\.(RoundTripTests|TranscodeFixtureTests)'
    "$here/tools/lib/watchdog" "$test_seconds_max" "$here/tools/lib/shard-tests" "$PWD/$unit_tests" "$@" \
        | filter_build_output | tee "$log" | filter_test_output || status=$?
    [ -z "${REWRITE_CASES:-}" ] || rsync --recursive --checksum --existing --include '*/' --include 'Cases/**' \
        --exclude '*' Tests "$here"
    count=$(count_unit_tests passed "$log")
    count_tests passed "$count"
    count_tests failed "$(count_unit_tests failed "$log")"
    if [ "$status" != 0 ]; then
        say "these unit tests failed (the whole output is in .build/unit-tests.log)"
        grep -aE '^(✘|↳|error:|Fatal error)|: Fatal error' "$log" >&2
        return 1
    fi
    [ "$count" != 0 ] || fail "no test ran: none matches $*"
    report_skipped_tests "$log"
}

# Run this with `in_cache`, which holds the cache from the build to the last test, so that both are of this checkout.
build_and_test() { # subject --filter or --skip, with a regular expression...
    stage "debug build: $1" build_tests
    stage "unit tests: $1" run_unit_tests "${@:2}"
}

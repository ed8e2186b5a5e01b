#!/usr/bin/env bash
# Mode "tests" of tools/bench-compare: the time that "tools/dev test" takes, compared with an earlier commit.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

# Print the CPU seconds that the whole machine has used. The CPU time of this shell's children would miss the test
# processes that no parent waits for.
busy_seconds() { awk -v hz="$(getconf CLK_TCK)" '$1 == "cpu" { print int(($2 + $3 + $4 + $7 + $8) / hz) }' /proc/stat; }

# time_tests COMMIT FILE: run "tools/dev test" in a fresh clone of COMMIT. Append a line to FILE with
# the CPU seconds, the elapsed seconds and the number of tests.
time_tests() {
    local place=$work/tests busy began result
    git clone -q --no-checkout "$top" "$place/clone"
    git -C "$place/clone" checkout -q --detach "$1"
    say "running \"tools/dev test\" of $1"
    busy=$(busy_seconds) began=$SECONDS
    result=$(XDG_CACHE_HOME=$place/cache CCACHE_DIR=$place/cache/ccache npm_config_cache=$place/cache/npm \
        "$place/clone/tools/dev" test 2>"$place/output") || die "the tests of $1 failed: $(tail -n 30 "$place/output")"
    echo "$(($(busy_seconds) - busy)) $((SECONDS - began)) ${result%% *}" >>"$2"
    rm -rf "$place"
}

run_tests() {
    local round ours theirs
    [ -n "$earlier_commit" ] || die '"tests" requires --earlier-commit'
    ours=$(git -C "$top" rev-parse HEAD)
    theirs=$(git -C "$top" rev-parse --verify -q "$earlier_commit^{commit}") || die "there is no commit \"$earlier_commit\""
    "$top/tools/system-packages" install default
    describe_hardware
    for ((round = 0; round < rounds; round++)); do
        time_tests "$theirs" "$work/theirs"
        time_tests "$ours" "$work/ours"
    done
    printf '\n| tools/dev test in a fresh clone, %s rounds | %.8s | %.8s | ratio |\n' "$rounds" "$ours" "$theirs"
    echo '| --- | --- | --- | --- |'
    print_comparison 'CPU time, s' "$work/ours" "$work/theirs" 1
    print_comparison 'elapsed time, s' "$work/ours" "$work/theirs" 2
    print_comparison 'tests' "$work/ours" "$work/theirs" 3
}

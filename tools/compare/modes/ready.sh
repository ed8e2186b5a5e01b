#!/usr/bin/env bash
# tools/bench-compare ready
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

# Start three nodes again and print how long it took until all were ready.
time_start() {
    local begin
    begin=$(date +%s%N)
    start_nodes holdfast
    awk "BEGIN {printf \"%.2f s\", ($(date +%s%N) - $begin) / 1e9}" >"$work/time"
}

run_ready() {
    describe_machine
    start_fresh holdfast
    say "writing $sessions sessions"
    "$build/holdfast-bench" --endpoint "$holdfast_endpoints" --workload append --sessions "$sessions" \
        --fill --duration 0 --connections 8 >&2
    printf '\n| three nodes with %s sessions, %s on disk each | time to ready |\n| --- | --- |\n' \
        "$sessions" "$(du -sh "$work/holdfast/n1" | cut -f 1)"
    end_nodes TERM
    time_start
    printf '| after SIGTERM | %s |\n' "$(cat "$work/time")"
    end_nodes KILL
    time_start
    printf '| after SIGKILL of all | %s |\n' "$(cat "$work/time")"
    end_nodes TERM
}

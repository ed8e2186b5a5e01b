#!/usr/bin/env bash
# Mode "builds" of tools/bench-compare: compares request rates and failover times with those of an earlier build.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

# shellcheck source=/dev/null
. "$top/tools/compare/modes/failover.sh"

# The rows of the result table, as "SUFFIX|TITLE". measure_build saves a row's figures in $work/NAME.SUFFIX.
rows=(
    'put-1|writes/s, 1 client'
    'put-64|writes/s, 64 clients'
    'get-64|linearizable reads/s, 64 clients'
    'degraded-1|writes/s with a dead follower, 1 client'
    'degraded-64|writes/s with a dead follower, 64 clients'
    'KILL|failover after SIGKILL, ms'
    'STOP|failover after SIGSTOP, ms'
)

# measure_build NAME DIRECTORY: run one round with the holdfastd in DIRECTORY. The load generator is from --build.
measure_build() {
    local way leading term
    daemon=$2/holdfastd
    start_fresh holdfast
    for way in KILL STOP KILL STOP; do
        failover_holdfast $way "$work/$1.$way"
    done
    begin_at_follower
    term=$(current_term)
    measure holdfast put 1 "$work/$1.put-1"
    measure holdfast put 64 "$work/$1.put-64"
    measure holdfast get 64 "$work/$1.get-64"
    echo $(($(current_term) - term)) >>"$work/$1.elections"

    leading=$(leader)
    end_node KILL $((leading % 3 + 1))
    unset "pids[$((leading % 3 + 1))]"
    holdfast_endpoints=http://127.0.0.1:${api[(leading + 1) % 3 + 1]},http://127.0.0.1:${api[leading]}
    measure holdfast put 1 "$work/$1.degraded-1"
    measure holdfast put 64 "$work/$1.degraded-64"
    end_nodes KILL 2>/dev/null # Hide the shell's messages about killed jobs.
}

run_builds() {
    local round row
    [ -n "$earlier" ] || die '"builds" requires --earlier'
    for round in $(seq "$rounds"); do
        say "round $round of $rounds"
        ((round % 2)) || measure_build earlier "$earlier"
        measure_build this "$build"
        ! ((round % 2)) || measure_build earlier "$earlier"
    done
    describe_machine
    printf '\n| | this build | earlier | ratio |\n| --- | --- | --- | --- |\n'
    for row in "${rows[@]}"; do
        print_comparison "${row#*|}" "$work/this.${row%%|*}" "$work/earlier.${row%%|*}" 1
    done
    printf '| elections under load, without faults | %s | %s | |\n' "$(median_and_range "$work/this.elections" 1)" \
        "$(median_and_range "$work/earlier.elections" 1)"
    printf '\nMedians and ranges of %s rounds (A B B A), each with loads of %s s and two failovers per signal.\n' "$rounds" "$seconds"
}

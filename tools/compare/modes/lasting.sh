#!/usr/bin/env bash
# Mode "lasting" of tools/bench-compare: rate and latency of sustained random writes that are limited by the disk.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

# Seconds of warm-up, enough for the flushes to fall behind the writes.
lasting_warmup=8
lasting_clients=(64 1000)
figures_and_longest=${figures%'"latency_ms_by_op"'}'"max":([0-9.eE+-]*),.*"latency_ms_by_op"'

# measure_lasting NAME: start the nodes on the existing data, and run a write load with each number of clients. Append
# "RATE P50 P99 LONGEST" to the file $work/NAME.CLIENTS.
measure_lasting() {
    local clients result
    start_nodes holdfast
    limit_nodes
    for clients in "${lasting_clients[@]}"; do
        result=$(figures=$figures_and_longest load_holdfast put "$clients" "$seconds" --keys "$items" --warmup $lasting_warmup)
        say "$1: $clients clients: $result"
        echo "$result" >>"$work/$1.$clients"
    done
    end_nodes TERM
}

run_lasting() {
    local round clients name file
    start_fresh holdfast
    say "writing $items items"
    load_holdfast put 64 0 --fill --keys "$items" >/dev/null
    end_nodes TERM
    for round in $(seq "$rounds"); do
        measure_lasting Holdfast
        [ -z "$earlier" ] || build=$earlier measure_lasting earlier
    done
    describe_machine
    printf '\n| random puts to %s items | rate | p50 | p99 | longest |\n| --- | --- | --- | --- | --- |\n' "$items"
    for clients in "${lasting_clients[@]}"; do
        for name in Holdfast ${earlier:+earlier}; do
            file=$work/$name.$clients
            printf '| %s, %s clients | %.0f/s | %.1f ms | %.0f ms | %.0f ms |\n' "$name" "$clients" \
                "$(figure "$file" 1)" "$(figure "$file" 2)" "$(figure "$file" 3)" "$(figure "$file" 4)"
        done
    done
    printf '\nMedians of %s rounds of %s s each' "$rounds" "$seconds"
    describe_limits
}

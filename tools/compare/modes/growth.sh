#!/usr/bin/env bash
# Mode "growth" of tools/bench-compare: request rates and disk usage with few items and with many.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

few_items=100000

# Wait until the nodes use less than a tenth of a core, which means that they have finished archiving.
wait_idle() {
    local before after
    before=$(effort)
    until
        sleep 2
        after=$(effort)
        [ $((${after%% *} - ${before%% *})) -lt 200000 ]
    do before=$after; done
}

# Write $1 items, then measure puts and gets on them. In $work, append each round's figures to $2.put and $2.get, and save
# the disk bytes per item in $2.bytes.
measure_items() {
    local round
    say "writing $1 items"
    load_holdfast put 64 0 --fill --keys "$1" >/dev/null
    wait_idle
    for round in $(seq "$rounds"); do
        measure holdfast put 64 "$work/$2.put" --keys "$1"
        measure holdfast get 64 "$work/$2.get" --keys "$1"
    done
    awk -v items="$1" -v bytes="$(du -B1 "$work/holdfast/n1/state/data.mdb" | cut -f 1)" \
        'BEGIN {print bytes / items}' >"$work/$2.bytes"
}

run_growth() {
    start_fresh holdfast
    limit_nodes
    measure_items $few_items few
    measure_items "$items" many
    end_nodes TERM
    describe_machine
    printf '\n| 64 clients | %s items | %s items | |\n| --- | --- | --- | --- |\n' $few_items "$items"
    printf '| random puts | %.0f/s | %.0f/s | %s times fewer |\n' "$(figure "$work/few.put" 1)" "$(figure "$work/many.put" 1)" \
        "$(ratio "$(figure "$work/few.put" 1)" "$(figure "$work/many.put" 1)" 2)"
    printf '| their p99 | %.2f ms | %.2f ms | %s times |\n' "$(figure "$work/few.put" 3)" "$(figure "$work/many.put" 3)" \
        "$(ratio "$(figure "$work/many.put" 3)" "$(figure "$work/few.put" 3)" 2)"
    printf '| CPU time of the three nodes per request | %.0f us | %.0f us | |\n' "$(figure "$work/few.put" 4)" "$(figure "$work/many.put" 4)"
    printf '| written to disk per request | %.0f bytes | %.0f bytes | |\n' "$(figure "$work/few.put" 8)" "$(figure "$work/many.put" 8)"
    printf '| linearizable gets | %.0f/s | %.0f/s | %s times fewer |\n' "$(figure "$work/few.get" 1)" "$(figure "$work/many.get" 1)" \
        "$(ratio "$(figure "$work/few.get" 1)" "$(figure "$work/many.get" 1)" 2)"
    printf '| on disk for each value of 256 bytes | %.0f bytes | %.0f bytes | |\n' "$(cat "$work/few.bytes")" "$(cat "$work/many.bytes")"
    printf '\nMedians of %s rounds of %s s each' "$rounds" "$seconds"
    describe_limits
}

#!/usr/bin/env bash
# tools/bench-compare failover
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

# What ends the leader: its process (KILL), or, as far as others can see, its machine (STOP).
declare -A endings=([KILL]='its process is killed' [STOP]='it stands still, as if its machine were gone')
failover_seconds=4 # Of the writer. The leader ends after the first.

# End node $2 by signal $1. After KILL its process is gone when this returns.
end_node() {
    kill "-$1" "${pids[$2]}"
    [ "$1" = STOP ] || wait "${pids[$2]}" 2>/dev/null || true
}

# The endpoints $1 without that of node $2: a client of the leader would first wait for its own timeout.
without_node() { tr , '\n' <<<"$1" | sed "$2d" | paste -sd,; }

# End the leader by signal $1 while one client writes; append the longest time without an acknowledged write to file $2.
failover_holdfast() {
    local output=$work/failover.json ended writer
    ended=$(leader)
    "$build/holdfast-bench" --failover --endpoint "$(without_node "$holdfast_endpoints" "$ended")" --duration "$failover_seconds" >"$output" &
    writer=$!
    sleep 1
    end_node "$1" "$ended"
    wait "$writer" || die 'the writer failed'
    [ "$1" = KILL ] || end_node KILL "$ended"
    summaries longest_gap_ms "$output" >>"$2"
    start_holdfast_node "$ended"
    wait_ready "$ended"
    sleep 0.5
}

# etcd has no writer of that kind: a put that is tried again until it succeeds takes its place.
failover_etcd() {
    local ended begin others
    ended=$(leader)
    others=$(without_node "$etcd_endpoints" "$ended")
    begin=$(date +%s%N)
    end_node "$1" "$ended"
    until etcdctl --endpoints="$others" --dial-timeout=300ms --command-timeout=300ms put k v >/dev/null 2>&1; do :; done
    awk "BEGIN {print ($(date +%s%N) - $begin) / 1e6}" >>"$2"
    [ "$1" = KILL ] || end_node KILL "$ended"
    start_etcd_node "$ended"
    wait_ready "$ended"
    sleep 0.5
}

run_failover() {
    local system_now i way file
    for system_now in holdfast etcd; do
        if [ $system_now = etcd ] && ! $with_etcd; then continue; fi
        start_fresh $system_now
        for i in $(seq "$kills"); do
            for way in KILL STOP; do
                failover_$system_now $way "$work/failovers.$system_now.$way"
                say "$system_now: failover $i of $kills took $(tail -n 1 "$work/failovers.$system_now.$way") ms (SIG$way)"
            done
        done
        end_nodes TERM
    done
    describe_machine
    printf '\n| from the leader failure to the next acknowledged write, %s times | median (range) |\n| --- | --- |\n' "$kills"
    for way in KILL STOP; do
        for system_now in holdfast etcd; do
            file=$work/failovers.$system_now.$way
            [ -s "$file" ] || continue
            printf '| %s: %s | %s ms |\n' $system_now "${endings[$way]}" "$(median_and_range "$file" 1)"
        done
        ! $with_etcd || printf '| ratio of etcd to holdfast, per failover | %s |\n' \
            "$(ratio_and_range "$work/failovers.etcd.$way" "$work/failovers.holdfast.$way" 1)"
    done
}

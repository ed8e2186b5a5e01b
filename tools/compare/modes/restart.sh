#!/usr/bin/env bash
# tools/bench-compare restart
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

writers=8

# As an operator does it.
restart_each_node() {
    local node
    for node in 1 2 3; do
        kill -TERM "${pids[$node]}"
        wait "${pids[$node]}" || die "node n$node did not shut down cleanly"
        start_holdfast_node "$node"
        wait_ready "$node"
    done
}

# Write for 20 s with several clients, which begin on different nodes.
write_with_many() {
    local i endpoints=$holdfast_endpoints
    local -a clients=()
    for i in $(seq $writers); do
        "$build/holdfast-bench" --failover --endpoint "$endpoints" --duration 20 \
            >"$work/writer.$i" &
        clients+=($!)
        endpoints=${endpoints#*,},${endpoints%%,*}
    done
    for i in "${clients[@]}"; do wait "$i" || die 'a writer failed'; done
}

sum() { awk '{n += $1} END {print n}'; }

run_restart() {
    local round writes attempts
    start_fresh holdfast
    describe_machine
    printf '\n| rolling restart of three nodes, %s writers | writes | retried | longest pause of a writer |\n| --- | --- | --- | --- |\n' $writers
    for round in $(seq "$rounds"); do
        write_with_many &
        round_writers=$!
        sleep 2
        restart_each_node
        wait $round_writers || die 'the writers failed'
        writes=$(summaries acknowledged "$work"/writer.* | sum)
        attempts=$(summaries attempts "$work"/writer.* | sum)
        printf '| round %s | %s | %s | %s ms |\n' "$round" "$writes" $((attempts - writes)) "$(summaries longest_gap_ms "$work"/writer.* | worst)"
    done
    end_nodes TERM
}

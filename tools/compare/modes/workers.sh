#!/usr/bin/env bash
# Mode "workers" of tools/bench-compare: tasks per second of one worker process, compared with Graphile Worker and BullMQ.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

client=$top/clients/typescript

choose_queues() {
    local all=holdfast,holdfast-prefetch,holdfast-effects${earlier:+,earlier,earlier-prefetch,earlier-effects},graphile,graphile-batched,bullmq
    [ "${earlier:+set}" = "${earlier_client:+set}" ] || die '--earlier and --earlier-client must be given together'
    [[ ,${parts:=$all} =~ ^(,(${all//,/|}))+$ ]] || die "--parts $parts is not a list of these: $all"
    IFS=, read -ra queues <<<"$parts"
}

install_queues() {
    local program
    for program in redis-server psql; do
        command -v "$program" >/dev/null || die "$program is missing (apt-get install redis-server postgresql)"
    done
    install_client "$client/bench"
}

# Let only the nodes $@ run, so that the background work of other nodes does not disturb a measurement.
run_only() {
    kill -STOP "${pids[@]}" "${earlier_pids[@]}"
    [ $# -eq 0 ] || kill -CONT "$@"
}

await_endpoints() {
    local endpoint
    for endpoint in ${1//,/ }; do await "$endpoint was not ready" /dev/null curl -sf -m 2 "$endpoint/readyz"; done
}

# Measure the task queue $1, and append the result to $work/$1.figures.
measure_queue() {
    local address bench=$client/bench
    case $1 in
    holdfast*) address=$holdfast_endpoints && run_only "${pids[@]}" ;;
    earlier*) address=$earlier_endpoints bench=$work/clients/typescript/bench && run_only "${earlier_pids[@]}" ;;
    graphile*) address=postgres://bench@127.0.0.1:$postgres_port/postgres && run_only ;;
    bullmq) address=redis://127.0.0.1:$redis_port && run_only ;;
    esac
    [[ $address != http* ]] || await_endpoints "$address"
    node "$bench/measure.js" speed "${1/earlier/holdfast}" "$address" "$tasks" "$seconds" >>"$work/$1.figures"
    say "$1: $(tail -n 1 "$work/$1.figures")"
    [[ $1 != graphile* ]] || ask_postgres CHECKPOINT
}

print_queues() {
    local queue
    local -A titles=(
        [holdfast]='Holdfast, 3 nodes'
        [holdfast-prefetch]='the same, with a prefetch of 448'
        [holdfast-effects]='the same, without prefetch, and each task writes an item'
        [earlier]='the earlier build and client'
        [earlier-prefetch]='the earlier ones, with a prefetch of 448'
        [earlier-effects]='the earlier ones, without prefetch, and each task writes an item'
        [graphile]="Graphile Worker $(package_version "$client/bench" graphile-worker), PostgreSQL $(postgres_version) with a synchronous standby"
        [graphile-batched]='the same, with batching'
        [bullmq]="BullMQ $(package_version "$client/bench" bullmq), one Redis $(redis-server --version | sed 's/.* v=\([0-9]*\).*/\1/')"
    )
    printf '\n| one worker process, concurrency 64, medians of %s rounds | tasks per second | relative to the last row | from creating to starting: median | p99 |\n' "$rounds"
    printf '| --- | --- | --- | --- | --- |\n'
    for queue in "${queues[@]}"; do
        printf '| %s | %s | %s | %.1f ms | %.1f ms |\n' "${titles[$queue]}" "$(median_and_range "$work/$queue.figures" 1)" \
            "$(ratio_and_range "$work/$queue.figures" "$work/${queues[-1]}.figures" 1)" \
            "$(figure "$work/$queue.figures" 2)" "$(figure "$work/$queue.figures" 3)"
    done
}

print_worker_memory() {
    printf "\n| tasks | heap of Holdfast's worker after a garbage collection | RSS |\n| --- | --- | --- |\n"
    node "$client/bench/measure.js" memory holdfast "$holdfast_endpoints" $((5 * tasks)) |
        awk '{printf "| %s | %s MiB | %s MiB |\n", $1, $2, $3}'
}

run_workers() {
    local round queue
    choose_queues
    install_queues
    start_postgres
    start_standby
    start_redis
    if [ -n "$earlier" ]; then
        combine_earlier_clients
        start_earlier_nodes
    fi
    start_fresh holdfast
    describe_machine
    describe_node
    for round in $(seq "$rounds"); do
        say "round $round of $rounds: tasks per second, and the median and p99 of the delay"
        for queue in "${queues[@]}"; do measure_queue "$queue"; done
    done
    print_queues
    [[ ,$parts, = *,holdfast,* ]] || return 0
    run_only "${pids[@]}"
    await_endpoints "$holdfast_endpoints"
    print_worker_memory
}

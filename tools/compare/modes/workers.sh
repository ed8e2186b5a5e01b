#!/usr/bin/env bash
# Mode "workers" of tools/bench-compare: tasks per second of one worker process, compared with Graphile Worker and BullMQ.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

client=$top/clients/typescript
queues=(holdfast holdfast-prefetch holdfast-effects graphile graphile-batched bullmq)

install_queues() {
    local program
    for program in redis-server psql; do
        command -v "$program" >/dev/null || die "$program is missing (apt-get install redis-server postgresql)"
    done
    install_client "$client/bench"
}

# Measure the task queue $1 at the address $2, and append the result to $work/$1.figures.
measure_queue() {
    node "$client/bench/measure.js" speed "$1" "$2" "$tasks" "$seconds" >>"$work/$1.figures"
    say "$1: $(tail -n 1 "$work/$1.figures")"
}

print_queues() {
    local queue
    local -A titles=(
        [holdfast]='Holdfast, 3 nodes'
        [holdfast-prefetch]='the same, with a prefetch of 192'
        [holdfast-effects]='the same, without prefetch, and each task writes an item'
        [graphile]="Graphile Worker $(package_version "$client/bench" graphile-worker), PostgreSQL $(postgres_version) with a synchronous standby"
        [graphile-batched]='the same, with batching'
        [bullmq]="BullMQ $(package_version "$client/bench" bullmq), one Redis $(redis-server --version | sed 's/.* v=\([0-9]*\).*/\1/')"
    )
    printf '\n| one worker process, concurrency 64, medians of %s rounds | tasks per second | relative to BullMQ | from creating to starting: median | p99 |\n' "$rounds"
    printf '| --- | --- | --- | --- | --- |\n'
    for queue in "${queues[@]}"; do
        printf '| %s | %s | %s | %.1f ms | %.1f ms |\n' "${titles[$queue]}" "$(median_and_range "$work/$queue.figures" 1)" \
            "$(ratio_and_range "$work/$queue.figures" "$work/bullmq.figures" 1)" \
            "$(figure "$work/$queue.figures" 2)" "$(figure "$work/$queue.figures" 3)"
    done
}

print_worker_memory() {
    printf "\n| tasks | heap of Holdfast's worker after a garbage collection | RSS |\n| --- | --- | --- |\n"
    node "$client/bench/measure.js" memory holdfast "$holdfast_endpoints" $((5 * tasks)) |
        awk '{printf "| %s | %s MiB | %s MiB |\n", $1, $2, $3}'
}

run_workers() {
    local round node queue
    install_queues
    start_postgres
    start_standby
    start_redis
    start_fresh holdfast
    describe_machine
    describe_node
    for round in $(seq "$rounds"); do
        say "round $round of $rounds: tasks per second, and the median and p99 of the delay"
        for queue in holdfast holdfast-prefetch holdfast-effects; do
            measure_queue $queue "$holdfast_endpoints"
        done
        kill -STOP "${pids[@]}" # Freeze Holdfast, so its background work does not disturb the other queues.
        for queue in graphile graphile-batched; do
            measure_queue $queue "postgres://bench@127.0.0.1:$postgres_port/postgres"
            ask_postgres CHECKPOINT
        done
        measure_queue bullmq "redis://127.0.0.1:$redis_port"
        kill -CONT "${pids[@]}"
        for node in 1 2 3; do wait_ready $node; done
    done
    print_queues
    print_worker_memory
}

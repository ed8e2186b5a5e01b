#!/usr/bin/env bash
# tools/bench-compare tasks
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

# A table with the tasks that wait in an index of their own; a worker takes one, and completes it.
make_postgres_queue() {
    ask_postgres "CREATE TABLE tasks (id bigserial PRIMARY KEY, payload text, made timestamptz DEFAULT clock_timestamp(),
        taken timestamptz, status int DEFAULT 0); CREATE INDEX waiting ON tasks (id) WHERE status = 0"
    echo "INSERT INTO tasks (payload) VALUES (repeat('x', 256));" >"$work/make.sql"
    cat >"$work/take.sql" <<'END'
\set id 0
UPDATE tasks SET status = 1, taken = clock_timestamp() WHERE id = (SELECT id FROM tasks WHERE status = 0
    ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED) RETURNING id \aset
\if :id > 0
UPDATE tasks SET status = 2 WHERE id = :id;
\else
\sleep 10 ms
\endif
END
    cat "$work/make.sql" "$work/take.sql" >"$work/all.sql"
}

pgbench() {
    (postgres_program pgbench -h 127.0.0.1 -p "$postgres_port" -U bench -n -M prepared -D id=0 "$@" postgres 2>>"$work/pgbench.log")
}

# Each client makes, takes and completes one task after the other, so none waits for others.
measure_postgres_tasks() {
    pgbench -c 64 -j 2 -T "$seconds" -f "$work/all.sql" | sed -n 's/^tps = \([0-9.]*\) .*/\1/p'
}

# Tasks are made at a slow rate, and 64 workers ask every 10 ms. Median and 99 % in milliseconds.
measure_postgres_delay() {
    local worker
    ask_postgres 'TRUNCATE tasks'
    pgbench -c 64 -j 2 -T $((seconds + 2)) -f "$work/take.sql" >/dev/null &
    worker=$!
    sleep 1
    pgbench -c 4 -R 200 -T "$seconds" -f "$work/make.sql" >/dev/null
    wait $worker
    ask_postgres "SELECT string_agg(round(1000 * extract(epoch FROM t), 2)::text, ' ') FROM (SELECT
        unnest(percentile_cont(ARRAY[0.5, 0.99]) WITHIN GROUP (ORDER BY taken - made)) AS t FROM tasks) AS p"
}

# Requests per second of one command.
ask_redis() {
    redis-benchmark -p "$redis_port" -c 64 -n $((2000 * seconds)) --csv "$@" | sed -n '$s/^"[^"]*","\([0-9.]*\)".*/\1/p'
}

# As its manual describes a queue that loses nothing when a worker dies: a task goes from one list to
# another, and from there when it is done. 64 clients do each step, one step after the other.
measure_redis_tasks() {
    local made taken ended
    made=$(ask_redis RPUSH waiting "$(printf 'x%.0s' {1..256})")
    taken=$(ask_redis LMOVE waiting running LEFT RIGHT)
    ended=$(ask_redis LPOP running)
    awk "BEGIN {print 1 / (1 / $made + 1 / $taken + 1 / $ended)}"
}

run_tasks() {
    local round node holdfast_rate postgres_rate redis_rate=-
    start_postgres
    make_postgres_queue
    start_standby
    if command -v redis-server >/dev/null; then
        start_redis
    else
        say '*** redis-server is not installed: it is SKIPPED (apt-get install redis-server) ***'
    fi
    start_fresh holdfast
    describe_machine
    for round in $(seq "$rounds"); do
        say "round $round of $rounds"
        "$build/holdfast-bench" --endpoint "$holdfast_endpoints" --workload tasks --duration "$seconds" --output json |
            sed 's/.*"rate_per_s":\([0-9.]*\).*/\1/' >>"$work/holdfast.rates"
        "$build/holdfast-bench" --endpoint "$holdfast_endpoints" --workload tasks --rate 200 --duration "$seconds" --output json |
            sed 's/.*"taken_ms":{"p50":\([0-9.]*\),.*"p99":\([0-9.]*\),"p99.9.*"made_ms.*/\1 \2/' >>"$work/holdfast.delays"
        kill -STOP "${pids[@]}" # Nobody has work left while another one is measured.
        measure_postgres_tasks >>"$work/postgres.rates"
        measure_postgres_delay >>"$work/postgres.delays"
        ask_postgres CHECKPOINT
        [ -z "$redis_pid" ] || measure_redis_tasks >>"$work/redis.rates"
        kill -CONT "${pids[@]}"
        for node in 1 2 3; do wait_ready $node; done
        say "tasks per second: $(for name in holdfast postgres redis; do
            [ ! -e "$work/$name.rates" ] || printf '%s %.0f  ' $name "$(tail -n 1 "$work/$name.rates")"
        done)"
    done
    holdfast_rate=$(median <"$work/holdfast.rates")
    postgres_rate=$(median <"$work/postgres.rates")
    [ -z "$redis_pid" ] || redis_rate=$(median <"$work/redis.rates" | cut -d. -f1)
    printf '\n| 64 workers, medians of %s rounds, alternating | Holdfast, 3 nodes | PostgreSQL %s, synchronous standby | Redis, one node |\n| --- | --- | --- | --- |\n' \
        "$rounds" "$(postgres_version)"
    printf '| tasks created, claimed and completed per second | %.0f: %.1fx | %.0f | %s |\n' "$holdfast_rate" \
        "$(awk "BEGIN {print $holdfast_rate / $postgres_rate}")" "$postgres_rate" "$redis_rate"
    printf '| from creation to claim at 200/s, median and p99 | %.2f ms, %.2f ms | %.2f ms, %.2f ms | - |\n' \
        "$(cut -d' ' -f1 "$work/holdfast.delays" | median)" "$(cut -d' ' -f2 "$work/holdfast.delays" | median)" \
        "$(cut -d' ' -f1 "$work/postgres.delays" | median)" "$(cut -d' ' -f2 "$work/postgres.delays" | median)"
}

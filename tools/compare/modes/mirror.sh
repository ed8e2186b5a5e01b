#!/usr/bin/env bash
# Mode "mirror" of tools/bench-compare: lag of the PostgreSQL mirror under load, and the duration of its initial copy.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

# Wait until the mirror's tables are consistent at revision $1 or later.
await_mirror() {
    until [ "$(ask_postgres "SELECT exact AND revision >= $1 FROM holdfast_mirror.position" 2>/dev/null)" = t ]; do
        sleep 0.05
    done
}

cluster_revision() {
    curl -sf -m 5 "http://127.0.0.1:${api[1]}/v1/cluster" | sed -n 's/.*"revision":\([0-9]*\),"applied.*/\1/p'
}

# Print the mirror's lag in milliseconds every 20 ms, until killed. The lag is the age of its newest change.
watch_age() {
    printf '%s \\watch 0.02\n' \
        'SELECT extract(epoch FROM clock_timestamp() - time) * 1000 FROM holdfast_mirror.position' |
        psql_bench 2>/dev/null | sed '/^$/d'
}

run_mirror() {
    local writers=() watcher begin took n revision
    start_postgres
    archive=none
    mirror=postgres://bench@127.0.0.1:$postgres_port/postgres
    start_fresh holdfast
    await_mirror 0
    describe_machine
    "$build/holdfast-bench" --endpoint "$holdfast_endpoints" --workload put --connections 16 --keys 100000 \
        --rate $((rate / 2)) --duration $((seconds + 4)) --warmup 0 >"$work/puts" 2>&1 &
    writers+=($!)
    "$build/holdfast-bench" --endpoint "$holdfast_endpoints" --workload append --sessions 10000 --connections 16 \
        --rate $((rate / 2)) --duration $((seconds + 4)) --warmup 0 >"$work/appends" 2>&1 &
    writers+=($!)
    sleep 2
    watch_age >"$work/ages" &
    watcher=$!
    sleep "$seconds"
    kill $watcher
    wait $watcher 2>/dev/null || true
    for n in "${writers[@]}"; do wait "$n" || die "a writer failed: $(cat "$work/puts" "$work/appends")"; done
    printf '\n| mirror, %s writes/s (items and events) over %s s, sampled %s times | median | p99 | max |\n| --- | --- | --- | --- |\n' \
        "$rate" "$seconds" "$(wc -l <"$work/ages")"
    printf '| lag of the tables | %.0f ms | %.0f ms | %.0f ms |\n' "$(median <"$work/ages")" \
        "$(sort -g "$work/ages" | awk '{v[NR] = $1} END {print v[int(NR * 0.99)]}')" "$(worst <"$work/ages")"
    end_nodes TERM
    ask_postgres 'DROP SCHEMA holdfast_mirror CASCADE' 2>/dev/null

    mirror=
    start_fresh holdfast
    say "writing $sessions sessions"
    "$build/holdfast-bench" --endpoint "$holdfast_endpoints" --workload append --sessions "$sessions" --fill \
        --duration 0 --connections 8 >&2
    revision=$(cluster_revision)
    end_nodes TERM
    mirror=postgres://bench@127.0.0.1:$postgres_port/postgres
    begin=$(date +%s%N)
    start_nodes holdfast
    await_mirror "$revision"
    took=$(awk "BEGIN {printf \"%.1f\", ($(date +%s%N) - $begin) / 1e9}")
    printf '\n| first copy, from the start of the nodes | |\n| --- | --- |\n'
    printf '| %s sessions with an event each, %s in PostgreSQL | %s s |\n' \
        "$(ask_postgres 'SELECT count(*) FROM holdfast_mirror.sessions')" \
        "$(ask_postgres "SELECT pg_size_pretty(pg_database_size('postgres'))")" "$took"
    end_nodes TERM
}

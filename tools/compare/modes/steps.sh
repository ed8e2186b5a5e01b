#!/usr/bin/env bash
# Mode "steps" of tools/bench-compare: durable steps per second with the TypeScript client, compared with DBOS and Restate.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

bench=$top/clients/typescript/bench/steps

# Measure system $1 at the addresses $2, and append the result to $work/$1.figures. Run 64 concurrent tasks first and
# a single task second, because the higher load warms the system up faster.
measure_steps() {
    RESTATE_LOGGING=ERROR node "$bench/measure.js" "$1" "$2" "$seconds" 64 1 >>"$work/$1.figures"
    say "$1: $(tail -n 1 "$work/$1.figures")"
}

measure_this() {
    daemon=$build/holdfastd
    start_fresh holdfast
    measure_steps holdfast "$holdfast_endpoints"
    end_nodes KILL 2>/dev/null # Hide the shell's messages about killed jobs.
}

# Measure the earlier build with the benchmark of --earlier-client, which loads that commit's client.
measure_earlier() {
    [ -n "$earlier" ] || return 0
    daemon=$earlier/holdfastd
    start_fresh holdfast
    node "$work/client/bench/steps/measure.js" holdfast "$holdfast_endpoints" "$seconds" 64 1 >>"$work/earlier.figures"
    say "earlier: $(tail -n 1 "$work/earlier.figures")"
    end_nodes KILL 2>/dev/null
}

# measure_systems ROUND: measure each system once, on empty data and with the other systems stopped. This build goes
# first in odd rounds, and the earlier build in even rounds.
measure_systems() {
    (($1 % 2)) || measure_earlier
    measure_this
    ! (($1 % 2)) || measure_earlier

    start_postgres
    start_standby
    postgres_title="PostgreSQL $(postgres_version) with a synchronous standby"
    measure_steps dbos "postgres://bench@127.0.0.1:$postgres_port/postgres?sslmode=disable"
    end_postgres
    rm -rf "$work/postgres"

    start_fresh restate
    measure_steps restate "http://127.0.0.1:${restate_admin[1]},http://127.0.0.1:${api[1]}"
    end_nodes KILL 2>/dev/null
}

# print_system NAME TITLE: print the table row with the figures in $work/NAME.figures.
print_system() {
    local file=$work/$1.figures field
    printf '| %s |' "$2"
    for field in 3 1; do
        printf ' %s | %s |' "$(median_and_range "$file" $field)" \
            "$(ratio "$(figure "$work/holdfast.figures" $field)" "$(figure "$file" $field)" 2)"
    done
    printf ' %s |\n' "$(median_and_range "$file" 2)"
}

# Restate contacts api.github.com even without telemetry, so re-execute in a network namespace with only loopback.
isolate_network() {
    local flags=(--net)
    [ -z "${BENCH_COMPARE_ISOLATED:-}" ] || return 0
    [ "$(id -u)" = 0 ] || flags+=(--map-current-user --keep-caps)
    unshare "${flags[@]}" ip link set lo up ||
        die 'could not create a network namespace; this requires iproute2, and root or user namespaces'
    clean_up
    BENCH_COMPARE_ISOLATED=1 exec unshare "${flags[@]}" sh -c 'ip link set lo up && exec "$@"' sh "$0" "${arguments[@]}"
}

run_steps() {
    local round
    [ "${earlier:+1}" = "${earlier_client:+1}" ] || die '--earlier and --earlier-client must be given together'
    install_client "$bench"
    isolate_network
    [ -z "$earlier" ] || build_earlier_client
    restate_server=$bench/node_modules/@restatedev/restate-server-linux-$(node -p process.arch)/bin/restate-server
    describe_machine
    describe_node
    for round in $(seq "$rounds"); do
        say "round $round of $rounds: steps per second and the client's CPU time per step, with 64 tasks and with 1"
        measure_systems "$round"
    done
    echo
    echo "| steps per second | 1 task | Holdfast's ratio | 64 tasks | Holdfast's ratio | the client's CPU time per step at 64 tasks, us |"
    echo '| --- | --- | --- | --- | --- | --- |'
    print_system holdfast 'Holdfast, 3 nodes'
    [ -z "$earlier" ] || print_system earlier 'the earlier build and client'
    print_system dbos "DBOS $(package_version "$bench" @dbos-inc/dbos-sdk), $postgres_title"
    print_system restate "Restate $(package_version "$bench" @restatedev/restate-server), 3 nodes"
    printf '\nMedians and ranges of %s rounds of %s s. A task has 20 steps of 1 KiB.\n\n' "$rounds" "$seconds"

    daemon=$build/holdfastd
    archive=none start_fresh holdfast # Disable the archive, so that only the tasks' writes are counted.
    node "$bench/print-counts.js" "$holdfast_endpoints" "$tasks"
    end_nodes KILL 2>/dev/null
}

#!/usr/bin/env bash
# For tools/bench-compare: a PostgreSQL server.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

# Exec the program $1 from $postgres_bin or the newest PostgreSQL. Drop root, because PostgreSQL refuses to run as root.
postgres_program() {
    local name=$1 bin
    shift
    bin=${postgres_bin:-$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -n 1)}
    if [ "$(id -u)" = 0 ]; then
        exec setpriv --reuid=postgres --regid=postgres --clear-groups "$bin/$name" "$@"
    fi
    exec "$bin/$name" "$@"
}

# Start the server on the benchmark's disk, and wait until it is ready. fsync stays on, as by default.
run_postgres() {
    (postgres_program postgres -D "$work/postgres/data" -p "$postgres_port" -k "$work/postgres" \
        -c listen_addresses=127.0.0.1 >>"$work/postgres.log" 2>&1) &
    postgres_pid=$!
    await 'PostgreSQL did not start' "$work/postgres.log" ask_postgres 'SELECT 1'
}

# Create the data directory. $@ are passed to initdb.
create_postgres() {
    command -v psql >/dev/null || die 'psql is not installed (apt-get install postgresql)'
    mkdir "$work/postgres"
    if [ "$(id -u)" = 0 ]; then
        chmod 711 "$work"
        chown postgres "$work/postgres"
    fi
    [ -n "${postgres_port:-}" ] || take_port postgres_port
    (postgres_program initdb -D "$work/postgres/data" -U bench -A trust -E UTF8 "$@" \
        >>"$work/postgres.log" 2>&1) || die "initdb failed: $(tail -n 3 "$work/postgres.log")"
}
start_postgres() {
    create_postgres --locale=C.UTF-8
    run_postgres
}

psql_bench() { psql -h 127.0.0.1 -p "$postgres_port" -U bench -d postgres -XAtq "$@"; }
ask_postgres() { psql_bench -c "$1"; }
postgres_version() { ask_postgres 'SHOW server_version' | cut -d' ' -f1; }

run_standby() {
    (postgres_program postgres -D "$work/postgres/standby" -p "$standby_port" -k "$work/postgres" \
        -c listen_addresses=127.0.0.1 >>"$work/standby.log" 2>&1) &
    standby_pid=$!
}

# Create and start a synchronous standby.
start_standby() {
    (postgres_program pg_basebackup -D "$work/postgres/standby" -h 127.0.0.1 -p "$postgres_port" -U bench -R \
        -X stream -c fast >>"$work/postgres.log" 2>&1) || die "pg_basebackup failed: $(tail -n 3 "$work/postgres.log")"
    take_port standby_port
    run_standby
    ask_postgres "ALTER SYSTEM SET synchronous_standby_names = '*'"
    ask_postgres 'SELECT pg_reload_conf()' >/dev/null
    await 'the standby did not follow' "$work/standby.log" has_standby
}
has_standby() { [ "$(ask_postgres "SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'sync'")" = 1 ]; }

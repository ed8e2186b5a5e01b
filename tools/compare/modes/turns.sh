#!/usr/bin/env bash
# Mode "turns" of tools/bench-compare: chat turns per second, and their CPU time and bytes, compared with PostgreSQL.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

# Each row of the result table is one setup with its own data, which is filled once. A row's servers are stopped after
# each of its rounds. So they disturb no other row, and the round's cost includes all their writes up to the shutdown.
row_titles=() row_systems=() row_builds=() row_sessions=() row_flags=()
turn_files=$top/tools/compare/turns
turn_clients=64
turn_texts=1024
declare -A copies=([holdfast]=3 [postgres]=2)

# add_row TITLE SYSTEM BUILD SESSIONS FLAGS: add a setup to measure. FLAGS are for holdfast-bench.
add_row() {
    row_titles+=("$1") row_systems+=("$2") row_builds+=("$3") row_sessions+=("$4") row_flags+=("$5")
}

choose_rows() {
    local count directory flags
    for count in "${session_counts[@]}"; do
        for flags in "${load_flags[@]:-}"; do
            add_row "Holdfast, 3 nodes${flags:+, \`$flags\`}" holdfast "$build" "$count" "$flags"
            for directory in "${earlier_builds[@]}"; do
                add_row "Holdfast in $directory${flags:+, \`$flags\`}" holdfast "$directory" "$count" "$flags"
            done
        done
        ! $with_postgres || add_row PostgreSQL postgres '' "$count" ''
    done
}

# --- Holdfast -------------------------------------------------------------------------------------

start_turns_holdfast() { build=${row_builds[row]} start_nodes holdfast; }

# stop_turns_SYSTEM stops the servers, and sets end_us to each one's CPU time before its shutdown.
stop_turns_holdfast() {
    end_us=$(each_server_us)
    end_nodes TERM
}

bench_turns() {
    local -a flags
    read -ra flags <<<"${row_flags[row]}"
    "$build/holdfast-bench" --endpoint "${holdfast_endpoints//http:/https:}" --ca "$work/ca.pem" --token-file "$work/holdfast/token" \
        --workload turns --connections $turn_clients --warmup 0 --output json "${flags[@]}" "$@"
}

# Fill the cluster. Then make full backups, so that a backup triggered by the fill does not run during a measurement.
fill_holdfast() {
    local node
    start_turns_holdfast
    (umask 077 && "$build/holdfast" -e "$work/holdfast/n1" token create bench write:default >"$work/holdfast/token" 2>"$work/token.log") ||
        die "could not create a token: $(cat "$work/token.log")"
    bench_turns --fill --sessions "${row_sessions[row]}" --duration 0 >/dev/null
    for node in 1 2 3; do
        [ "$archive" = none ] || "$build/holdfast" -e "$work/holdfast/n$node" archive now --timeout 1h >/dev/null
    done
    stop_turns_holdfast
}

# load_turns_SYSTEM prints "TURNS RATE P50 P99", and sets start_us to each server's CPU time before the first turn.
load_turns_holdfast() {
    local line
    start_us=$(each_server_us)
    line=$(bench_turns --duration "$seconds") || die 'the turns failed'
    [[ $line =~ \"rate_per_s\":([^,]*).*\"p50\":([^,]*).*\"p99\":([^,]*).*\"turns\":([0-9]*) ]] || die "cannot parse: $line"
    echo "${BASH_REMATCH[4]} ${BASH_REMATCH[*]:1:3}"
}

state_files_of_holdfast() { printf '%s\0' "$work/holdfast"/n?/state/data.mdb; }

directory_bytes() { du -scb "$@" | awk 'END {print $1}'; }

# sizes_of_SYSTEM prints the bytes of one copy, as "IN_USE FILES ARCHIVE". Call it while the servers are stopped.
sizes_of_holdfast() {
    local files archives=0
    files=$(stat -c %s "$work/holdfast/n1/state/data.mdb")
    [ ! -d "$work/holdfast/n1/archive" ] || archives=$(directory_bytes "$work/holdfast"/n?/archive)
    start_turns_holdfast
    curl -sf --unix-socket "$work/holdfast/n1/api.sock" http://localhost/metrics >"$work/metrics" || die 'could not read the metrics'
    stop_turns_holdfast
    echo "$(sed -n 's/^holdfast_store_used_bytes //p' "$work/metrics") $files $((archives / 3))"
}

# --- PostgreSQL -----------------------------------------------------------------------------------

start_turns_postgres() {
    run_postgres
    run_standby
    await 'the standby did not follow' "$work/standby.log" has_standby
}

# Run a checkpoint on both servers, and stop them. The checkpoint makes the standby recycle its old WAL segments, as in
# production. It would otherwise delete them when it stops.
stop_turns_postgres() {
    ask_postgres 'CHECKPOINT'
    psql_bench -c 'SET synchronous_commit = remote_apply' -c "SELECT pg_logical_emit_message(true, 'bench', '')" >/dev/null
    postgres_port=$standby_port ask_postgres 'CHECKPOINT'
    end_us=$(each_server_us)
    end_postgres
}

# Set up TLS, so that clients and the standby verify the server's certificate, and require a password.
secure_postgres() {
    local data=$work/postgres/data
    export PGSSLMODE=verify-full PGSSLROOTCERT=$work/postgres/root.crt PGSSLCERT=$work/postgres/none.crt
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=127.0.0.1 -keyout "$data/server.key" \
        -out "$data/server.crt" 2>"$work/openssl.log" || die "openssl failed: $(cat "$work/openssl.log")"
    install -m 644 "$data/server.crt" "$PGSSLROOTCERT"
    chown --reference="$data" "$data"/server.{key,crt}
    printf 'hostssl %s bench 127.0.0.1/32 scram-sha-256\n' all replication >"$data/pg_hba.conf"
}

fill_postgres() {
    command -v zstd >/dev/null || die 'zstd is missing (apt-get install zstd)'
    export PGPASSWORD=${PGPASSWORD:-$(openssl rand -hex 16)}
    create_postgres --locale=C --data-checksums
    (postgres_program postgres --single -D "$work/postgres/data" postgres <<<"ALTER ROLE bench PASSWORD '$PGPASSWORD'" >>"$work/postgres.log" 2>&1)
    secure_postgres
    cat "$turn_files/postgresql.conf" >>"$work/postgres/data/postgresql.conf"
    mkdir "$work/postgres"/{data,standby}.archive
    chown --reference="$work/postgres" "$work/postgres"/*.archive
    install -m 644 "$turn_files"/{turn,expire}.sql "$work/postgres" # The user postgres can read these copies.
    run_postgres
    start_standby
    psql_bench -v ON_ERROR_STOP=1 -f "$turn_files/tables.sql"
    "$build/holdfast-bench" --print-text | fold -w 2248 | sed -n "1,${turn_texts}p" | ask_postgres 'COPY texts (words) FROM STDIN'
    psql_bench -v ON_ERROR_STOP=1 -v sessions="${row_sessions[row]}" -v texts=$turn_texts -f "$turn_files/fill.sql"
    row_titles[row]="PostgreSQL $(postgres_version), synchronous standby, WAL archive"
    echo 0 >"$work/postgres/turns"
    stop_turns_postgres
}

# Run pgbench. This function replaces the shell (exec), so call it in the background.
pgbench_turns() {
    postgres_program pgbench -h 127.0.0.1 -p "$postgres_port" -U bench -n -M prepared "$@" postgres >>"$work/pgbench.log" 2>&1
}

# Fails until pgbench has sent a statement, because it may still be connecting.
has_pgbench_begun() { ask_postgres "SELECT 1 FROM pg_stat_activity WHERE application_name = 'pgbench' AND query <> ''" | grep .; }

# Run one round of turns with pgbench. pgbench needs seconds to connect, so timing begins only once it has connected.
# SIGALRM then ends pgbench normally, as if its time were up. A turn is counted only if its answer was stored.
load_turns_postgres() {
    local before after clients expiry
    before=$(<"$work/postgres/turns")
    pgbench_turns -f "$work/postgres/turn.sql" -T $((seconds + 600)) -c $turn_clients -l --log-prefix "$work/postgres/latency" -D n=0 \
        -D clients=$turn_clients -D texts=$turn_texts -D sessions=$((row_sessions[row] + before / 10)) &
    clients=$!
    await 'pgbench did not connect' "$work/pgbench.log" has_pgbench_begun
    start_us=$(each_server_us)
    pgbench_turns -f "$work/postgres/expire.sql" -T "$seconds" &
    expiry=$!
    sleep "$seconds"
    kill -ALRM $clients || true # If pgbench has already failed, "wait" reports that.
    wait $clients || die "pgbench failed: $(tail -n 5 "$work/pgbench.log")"
    wait $expiry || die "pgbench failed: $(tail -n 5 "$work/pgbench.log")"
    after=$(ask_postgres 'SELECT count(*) FROM events WHERE id IS NOT NULL')
    [ "$after" -gt "$before" ] || die 'PostgreSQL completed no turn'
    echo "$after" >"$work/postgres/turns"
    # pgbench's log has the fields: client, transaction, latency in us, script, and end time (seconds, microseconds).
    sort -k 3,3n "$work/postgres"/latency.* | awk -v turns=$((after - before)) '
        {us[NR] = $3; end = $5 + $6 / 1e6; if (end > last) last = end; if (NR == 1 || end - $3 / 1e6 < first) first = end - $3 / 1e6}
        END {print turns, turns / (last - first), us[int(NR * 0.5) + 1] / 1000, us[int(NR * 0.99) + 1] / 1000}'
    rm "$work/postgres"/latency.*
}

state_files_of_postgres() { find "$work/postgres"/{data,standby}/base -type f -print0; }

sizes_of_postgres() {
    local tables
    tables=$(directory_bytes "$work/postgres/data/base")
    echo "$tables $tables $(($(directory_bytes "$work/postgres"/{data,standby}.archive) / 2))"
}

# --- Rounds ---------------------------------------------------------------------------------------

# with_data COMMAND: move the data of $row to $work/SYSTEM, where the helpers in lib/ expect it. Then run COMMAND, and
# move the data back.
with_data() {
    local place=$work/${row_systems[row]}
    [ ! -d "$work/row$row" ] || mv "$work/row$row" "$place"
    "$@"
    mv "$place" "$work/row$row"
}

fill_row() {
    local begin=$SECONDS
    "fill_${row_systems[row]}"
    "sizes_of_${row_systems[row]}" >"$work/row$row.sizes"
    say "${row_titles[row]}: $((8 * row_sessions[row])) events stored in $((SECONDS - begin)) s"
}

# ticks_us FIELD PID...: the sum of that field and the next one of /proc/PID/stat, in microseconds. Field 14 gives the
# CPU time of a process, and 16 that of its exited children.
ticks_us() {
    local pid
    for pid in "${@:2}"; do cat "/proc/$pid/stat"; done |
        awk -v field="$1" -v hertz="$(getconf CLK_TCK)" '{n += $field + $(field + 1)} END {printf "%.0f\n", n * 1e6 / hertz}'
}

# Print the CPU time of each running server in microseconds, including that of its running and exited children.
each_server_us() {
    local pid children
    for pid in "${pids[@]}" $postgres_pid $standby_pid; do
        read -ra children <<<"$(<"/proc/$pid/task/$pid/children")"
        # A child may exit meanwhile. Its time then belongs to its parent, which is read last.
        { env -C /proc cat "${children[@]/%//stat}" "$pid/stat" 2>/dev/null || true; } |
            awk -v hertz="$(getconf CLK_TCK)" '{n += $14 + $15 + $16 + $17} END {printf "%.0f ", n * 1e6 / hertz}'
    done
}

# Given $1, the CPU time of all servers from their start to their exit, print that of the round as "ALL BUSIEST". Only the
# sum of the shutdowns is known, so each server is charged an equal share of it.
round_us() {
    awk -v total="$1" '{
        n = NF / 2
        for (i = 1; i <= n; i++) {start += $i; end += $(n + i); if ($(n + i) - $i > most) most = $(n + i) - $i}
        printf "%.0f %.0f\n", total - start, most + (total - end) / n
    }' <<<"$start_us $end_us"
}

# Run one round of $row, and append ten figures to its file: the rate, p50 and p99; the CPU time per turn in us of the
# servers, of the busiest one and of the load generator; and, in kB per turn and replica, the disk writes and the growth of
# the pages in use, of the files and of the archive.
measure_row() {
    local name=${row_systems[row]} sectors start_us end_us began_us loaded_us effort sizes
    "state_files_of_$name" | xargs -0 cat >/dev/null # Warm the page cache, as on a long-running server.
    "start_turns_$name"
    sync -f "$work"
    sectors=$(sectors_written)
    began_us=$(ticks_us 16 $$)
    "load_turns_$name" >"$work/result"
    loaded_us=$(ticks_us 16 $$)
    "stop_turns_$name"
    effort="$(round_us $(($(ticks_us 16 $$) - loaded_us))) $((loaded_us - began_us))"
    sync -f "$work"
    effort+=" $((512 * ($(sectors_written) - sectors) / copies[$name]))"
    sizes=$(<"$work/row$row.sizes")
    "sizes_of_$name" >"$work/row$row.sizes"
    echo "$(<"$work/result") $effort $sizes $(<"$work/row$row.sizes")" | awk '{
        kb = 1000 * $1
        printf "%.0f %.1f %.1f %.0f %.0f %.0f ", $2, $3, $4, $5 / $1, $6 / $1, $7 / $1
        printf "%.1f %.2f %.2f %.2f\n", $8 / kb, ($12 - $9) / kb, ($13 - $10) / kb, ($14 - $11) / kb
    }' >>"$work/row$row.figures"
    say "${row_titles[row]}, $((8 * row_sessions[row])) events: $(tail -n 1 "$work/row$row.figures")"
}

# Print column $1 of $row with $2 decimals and the unit $3. In the rows after the first, also print the ratio to the
# first row, unless that row has a zero or negative value in this column.
turn_cell() {
    local own=$work/row$row.figures first=$work/row0.figures
    printf ' %s%s' "$(median_and_range "$own" "$1" "$2")" "${3:+ $3}"
    if [ "$row" -gt 0 ] && awk -v field="$1" '$field <= 0 {exit 1}' "$first"; then
        printf ': %s times' "$(ratio_and_range "$own" "$first" "$1")"
    fi
    printf ' |'
}

print_turns() {
    local row column
    local -a places=('' 0 1 1 0 0 0 1 2 2 2) units=('' '' ms ms us us us KB KB KB KB)
    describe_machine
    printf '\n| system | events before | turns/s | p50 | p99 | CPU time of the servers | of the busiest one | of the load generator | written | kept '
    printf '| file growth | local archive |\n|%s\n' "$(printf ' --- |%.0s' {1..12})"
    for row in "${!row_titles[@]}"; do
        printf '| %s | %s |' "${row_titles[row]}" $((8 * row_sessions[row]))
        for column in {1..10}; do turn_cell "$column" "${places[column]}" "${units[column]}"; done
        echo
    done
    for row in "${!row_titles[@]}"; do
        [ "$row" = 0 ] || printf '\nTurns/s of the first row: %s times those of row %s.\n' \
            "$(ratio_and_range "$work/row0.figures" "$work/row$row.figures" 1)" $((row + 1))
    done
    cat <<END

Medians (and ranges) of $rounds alternating rounds of $seconds s, $turn_clients clients, TLS and authentication; ratios are to the first row, in each round.
Processor time is per turn, and bytes are per turn and copy. The servers are stopped after each round, and its costs include that: for PostgreSQL, one
checkpoint. Tasks are removed a minute after their end, so partly in the next round. "Written" is all that the disk wrote, for any program.
"Kept" is the growth of the pages in use in the state file, or of PostgreSQL's tables and indexes. Both include the idempotency records,
and neither the log.
END
}

make_authority() {
    authority=$work/authority.pem
    "$build/holdfast" tls new "$authority" >/dev/null
    "$build/holdfast" tls ca "$authority" >"$work/ca.pem"
}

run_turns() {
    local round row
    make_authority
    choose_ports
    choose_rows
    for row in "${!row_titles[@]}"; do with_data fill_row; done
    for round in $(seq "$rounds"); do
        say "round $round of $rounds, with the columns of the table"
        for row in "${!row_titles[@]}"; do with_data measure_row; done
    done
    print_turns
}

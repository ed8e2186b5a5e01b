#!/usr/bin/env bash
# Mode "moving" of tools/bench-compare: time and resources for moving chats from PostgreSQL, as in docs/moving.md.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

# printed LANGUAGE NUMBER: print the NUMBERth code block in that language from docs/moving.md.
printed() {
    awk -v language="$1" -v number="$2" '/^```/ { inside = substr($0, 4) == language && ++n == number; next } inside' \
        "$top/docs/moving.md"
}

# Create a schema with $1 chats, each with a question of 64 bytes and an answer of 320.
fill_chats() {
    psql_bench -d app -v ON_ERROR_STOP=1 <<END
CREATE SCHEMA chats_$1;
SET search_path = chats_$1;
$(printed sql 1)
INSERT INTO chats SELECT gen_random_uuid(), 'user-' || i / 10, 'Chat ' || i, now() - i * interval '1 minute'
    FROM generate_series(1, $1) i;
INSERT INTO messages SELECT id, n, gen_random_uuid(), (ARRAY['user', 'assistant'])[n],
    jsonb_build_array(jsonb_build_object('type', 'text', 'text', repeat(md5(id || n), 8 * n - 6))), NULL, created_at
    FROM chats, generate_series(1, 2) n;
VACUUM ANALYZE chats, messages;
END
}

# Print the CPU time in ms of the nodes, and of PostgreSQL's postmaster and its exited backends.
servers_ms() {
    local pid
    for pid in "${pids[@]}" "$postgres_pid"; do cat "/proc/$pid/stat"; done |
        awk -v hertz="$(getconf CLK_TCK)" '{n += $14 + $15 + $16 + $17} END {printf "%.0f\n", n * 1000 / hertz}'
}

# Run the commands of docs/moving.md on $1 chats. Each program saves its CPU time and peak memory in a file.
# shellcheck disable=SC2317 # The page's commands call the functions.
run_recipe() (
    PATH=$(realpath "$build"):$PATH
    cd "$work" || exit
    export PGHOST=127.0.0.1 PGPORT=$postgres_port PGUSER=bench PGOPTIONS=--search_path=chats_$1
    psql() { /usr/bin/time -f '%U %S %M' -o psql.time psql "$@"; }
    holdfast() { /usr/bin/time -f '%U %S %M' -o holdfast.time holdfast -e "$holdfast_endpoints" "$@"; }
    printed sql 2 >chats.sql
    eval "$(printed sh 1)"
)

# Move $1 chats to a new cluster. Append a line to $work/moved-$1 with the seconds, the chats per second, the CPU seconds,
# and the peak memory in MiB of psql, of holdfast and of the largest node.
measure_move() {
    local begin before recipe pid now node_kib=0
    start_fresh holdfast
    before=$(servers_ms)
    begin=$(date +%s%N)
    run_recipe "$1" >"$work/output" 2>&1 &
    recipe=$!
    while kill -0 $recipe 2>/dev/null; do
        for pid in "${pids[@]}"; do
            now=$(anonymous_kib "$pid")
            [ "$now" -le "$node_kib" ] || node_kib=$now
        done
        sleep 0.2
    done
    wait $recipe || die "the move failed: $(<"$work/output")"
    grep -q " $1 sessions, $((2 * $1)) events" "$work/output" || die "chats are missing: $(<"$work/output")"
    paste "$work"/{psql,holdfast}.time |
        awk -v chats="$1" -v ms="$(milliseconds "$begin")" -v servers=$(($(servers_ms) - before)) -v node="$node_kib" \
            '{print ms / 1000, chats * 1000 / ms, $1 + $2 + $4 + $5 + servers / 1000, $3 / 1024, $6 / 1024, node / 1024}' \
            >>"$work/moved-$1"
    say "$1 chats: $(tail -n 1 "$work/moved-$1")"
    end_nodes TERM
}

run_moving() {
    local few=$((sessions / 10)) chats round field
    [ "$few" -ge 2 ] || die '--sessions must be at least 20'
    [ -x /usr/bin/time ] || die 'GNU time is not installed (apt-get install time)'
    start_postgres
    ask_postgres 'CREATE DATABASE app'
    for chats in "$few" "$sessions"; do fill_chats "$chats"; done
    for ((round = 0; round < rounds; round++)); do
        for chats in "$few" "$sessions"; do measure_move "$chats"; done
    done
    echo "$(describe_machine) PostgreSQL $(postgres_version)."
    printf '\n| chats | seconds | chats per second | CPU seconds | psql, MiB | holdfast, MiB | a node, MiB |\n'
    printf '| --- | --- | --- | --- | --- | --- | --- |\n'
    for chats in "$few" "$sessions"; do
        printf '| %s |' "$chats"
        for field in 1 2 3 4 5 6; do
            printf ' %s |' "$(median_and_range "$work/moved-$chats" $field $((field == 1 || field == 3)))"
        done
        echo
    done
    printf '\nTen times the chats take %s times as long, and %s times the CPU time.\n' \
        "$(ratio_and_range "$work/moved-$sessions" "$work/moved-$few" 1)" \
        "$(ratio_and_range "$work/moved-$sessions" "$work/moved-$few" 3)"
}

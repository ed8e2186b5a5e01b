#!/usr/bin/env bash
# Mode "export" of tools/bench-compare: time, memory and effect on writers of a namespace's export, import and restore.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

cli() { "$build/holdfast" -e "$holdfast_endpoints" "$@" >&2; }

# While process $1 runs, append the write p99 of each period of $seconds to $work/p99.
write_beside() {
    while [ -e "/proc/$1" ]; do write_p99 "$seconds" >>"$work/p99"; done
}

# The highest anonymous memory of the three nodes, in KiB.
nodes_kib() { for node in 1 2 3; do anonymous_kib "${pids[$node]}"; done | sort -n | tail -n 1; }

# measure_command NAME COMMAND...: run the command under write load, and print a table row with its duration, the peak
# memory, and the writers' p99.
measure_command() {
    local begin command writer took now own=0 nodes=0
    : >"$work/p99"
    begin=$(date +%s%N)
    "${@:2}" >&2 &
    command=$!
    write_beside $command &
    writer=$!
    while kill -0 $command 2>/dev/null; do
        now=$(anonymous_kib $command)
        [ "${now:-0}" -le "$own" ] || own=$now
        now=$(nodes_kib)
        [ "$now" -le "$nodes" ] || nodes=$now
        sleep 0.2
    done
    took=$(milliseconds "$begin")
    wait $command || die "$1 failed"
    wait $writer || die 'the writer failed'
    printf '| %s | %.1f s | %s MB | %s MB | %.1f ms | %.1f ms |\n' "$1" "$(awk "BEGIN {print $took / 1000}")" $((own / 1024)) \
        $((nodes / 1024)) "$(median <"$work/p99")" "$(sort -g "$work/p99" | tail -n 1)"
}

stat_of() { curl -sf -m 5 "http://127.0.0.1:${api[1]}/v1/namespaces/$1/stats" | sed "s/.*\"$2\":\([0-9]*\).*/\1/"; }

# Print an export file whose sessions have 10 turns, each with a question of 200 bytes and an answer of 2 KB.
print_chats() {
    "$build/holdfast-bench" --print-text | awk -v sessions="$sessions" '{ text = text $0 } END {
        print "{\"kind\":\"header\",\"format\":1,\"namespace\":{\"name\":\"big\"}}"
        for (s = 0; s < sessions; s++) {
            printf "{\"kind\":\"session\",\"id\":\"s%08d\",\"user_id\":\"u%d\"}\n", s, s / 10
            for (e = 0; e < 20; e++)
                printf "{\"kind\":\"event\",\"session_id\":\"s%08d\",\"id\":\"e%d\",\"type\":\"message\",\"data\":\"%s\"}\n",
                    s, e, substr(text, 1 + int(rand() * (length(text) - 2000)), e % 2 ? 2000 : 200)
        }
    }'
}

run_export() {
    local session=s00000000 revision file=$work/big.jsonl.zst
    local -a holdfast
    archive="file://$work/archive?shared"
    start_fresh holdfast
    holdfast=("$build/holdfast" -e "$holdfast_endpoints")
    describe_machine
    say "writing $sessions sessions"
    print_chats | cli namespace import big - --edited --full-speed --work-dir "$work"
    cli archive now --timeout 1h
    end_nodes TERM # Restart, so that the memory used for the import does not distort the figures.
    start_nodes holdfast
    printf '\nA namespace with %s sessions, %s events and %s MB; the state has %s MB on disk.\n' "$sessions" \
        "$(stat_of big events)" $(($(stat_of big bytes) / 1000000)) $(($(stat -c %s "$work/holdfast/n1/state/data.mdb") / 1000000))
    printf '\n| under %s writes/s of another tenant | time | holdfast | a node | their p99: median of %s s periods | worst period |\n' \
        "$rate" "$seconds"
    printf '| --- | --- | --- | --- | --- | --- |\n'
    # A node keeps its log in memory. Fill the log several times, so that memory use is that of a long-running node.
    load_holdfast put 32 40 --rate 2000 --value-size 4K --keys 10000 >/dev/null
    write_p99 10 >/dev/null
    measure_command 'nothing else' sleep $((6 * seconds)) # The baseline: the write load alone.
    measure_command export "${holdfast[@]}" namespace export big "$file"

    revision=$(curl -sfi -m 5 "http://127.0.0.1:${api[1]}/v1/namespaces/big" | sed -n 's/^Holdfast-Revision: \([0-9]*\).*/\1/p')
    cli -n big session delete "$session"
    sleep 12 # Wait for the next incremental backup.
    measure_command 'restore of one session' "${holdfast[@]}" namespace restore big "$archive" --to-revision "$revision" \
        --work-dir "$work" --session "$session" --yes

    measure_command import "${holdfast[@]}" namespace import copy "$file" --work-dir "$work"
    measure_command 'import --full-speed' "${holdfast[@]}" namespace import fast "$file" --work-dir "$work" --full-speed
    [ "$(stat_of big bytes)" = "$(stat_of copy bytes)" ] || die 'the copy has a different size'
    printf '\nThe file has %s MB. Memory is the peak of RssAnon.\n' $(($(stat -c %s "$file") / 1000000))
    end_nodes TERM
}

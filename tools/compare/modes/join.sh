#!/usr/bin/env bash
# tools/bench-compare join
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

# Note the highest anonymous memory of nodes above what they had at first, until killed.
watch_memory() {
    local node now
    local -a idle=() peak=()
    for node in 1 2 3 4; do
        idle[node]=$(anonymous_kib "${pids[$node]}")
        peak[node]=0
    done
    idle[4]=0
    while sleep 0.1; do
        for node in 1 2 3 4; do
            now=$(anonymous_kib "${pids[$node]}")
            now=$((${now:-0} - idle[node]))
            if [ $now -gt "${peak[$node]}" ]; then peak[node]=$now; fi
        done
        echo "${peak[@]}" >"$work/peak"
    done
}

run_join() {
    local before during begin took watcher node bytes span peaks
    archive=${archive:-none} # A full of the joiner's own is measured by "archive".
    start_fresh holdfast
    describe_machine
    say "writing $sessions sessions"
    "$build/holdfast-bench" --endpoint "$holdfast_endpoints" --workload append --sessions "$sessions" \
        --fill --duration 0 --connections 8 >&2
    end_nodes TERM # What filling took in memory is not what a transfer takes.
    start_nodes holdfast
    sleep 5
    bytes=$(stat -c %s "$work/holdfast/n1/state/data.mdb")
    span=$((2 * bytes / $(numfmt --from=iec "$transfer_rate") + 10)) # An image is made, then sent.
    write_p99 "$span" >/dev/null # Until flushes come as they will: a fresh node has none to do.
    before=$(write_p99 "$span")
    start_holdfast_joiner
    watch_memory &
    watcher=$!
    begin=$(date +%s%N)
    write_p99 "$span" >"$work/during" &
    writer=$!
    while ! node_is_ready 4; do
        kill -0 "${pids[4]}" 2>/dev/null || die "the joining node stopped: $(tail -n 3 "$work/n4.log")"
        sleep 0.1
    done
    took=$(awk "BEGIN {printf \"%.1f\", ($(date +%s%N) - $begin) / 1e9}")
    wait $writer || die 'the writer failed'
    kill $watcher 2>/dev/null || true
    wait $watcher 2>/dev/null || true
    during=$(cat "$work/during")
    printf '\n| a fourth node joins three with %s sessions, %s on disk each, %s writes/s | |\n| --- | --- |\n' \
        "$sessions" "$(du -sh "$work/holdfast/n1" | cut -f 1)" "$rate"
    printf '| time until it is ready | %s s |\n' "$took"
    node=0
    read -ra peaks <"$work/peak"
    for kib in "${peaks[@]}"; do
        node=$((node + 1))
        printf '| peak of n%s above idle (RssAnon) | %s MB |\n' $node $((kib / 1024))
    done
    printf '| p99 of writes before, during | %.2f ms, %.2f ms: %.1fx |\n' "$before" "$during" "$(awk "BEGIN {print $during / $before}")"
    end_nodes TERM
}

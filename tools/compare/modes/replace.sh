#!/usr/bin/env bash
# tools/bench-compare replace
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

replace_items=48000 # Of 64 KiB.
replace_limit_s=150

put_large_items() {
    exec "$build/holdfast-bench" --endpoint "$holdfast_endpoints" --workload put --value-size 65536 --keys "$replace_items" "$@"
}

# Print a row of the table for the build that is called $1.
measure_replace() {
    local begin took="not within $replace_limit_s s" written
    : >"$work/n4.log"
    start_fresh holdfast
    say "$1: writing $replace_items items"
    (put_large_items --fill --duration 0 --connections 1 >&2) # More would leave a follower behind the log.
    put_large_items --connections 32 --rate "$rate" --duration $((2 * replace_limit_s)) --warmup 0 >/dev/null &
    pids[5]=$! # It ends with the nodes.
    written=$(count_revisions)
    start_holdfast_joiner
    begin=$(date +%s%N)
    while [ "$(milliseconds "$begin")" -lt $((replace_limit_s * 1000)) ]; do
        kill -0 "${pids[4]}" 2>/dev/null || die "the joining node stopped: $(tail -n 3 "$work/n4.log")"
        if node_is_ready 4; then
            took="$(($(milliseconds "$begin") / 1000)) s"
            break
        fi
        sleep 0.2
    done
    written=$((($(count_revisions) - written) / 16))
    printf '| %s | %s | %s | %s MiB, %s MiB/s |\n' "$1" "$took" "$(grep -c 'received the state' "$work/n4.log")" \
        "$written" $((written * 1000 / $(milliseconds "$begin")))
    end_nodes KILL
}

count_revisions() {
    curl -sf "http://127.0.0.1:${api[1]}/v1/cluster" | grep -o '"revision":[0-9]*' | cut -d: -f2
}

run_replace() {
    archive=${archive:-none}
    describe_machine
    printf '\n| a node joins three with %s MiB of items, under %s writes of 64 KiB per second | ready after | snapshots | written meanwhile |\n' \
        $((replace_items / 16)) "$rate"
    printf '| --- | --- | --- | --- |\n'
    measure_replace Holdfast
    [ -z "$earlier" ] || build=$earlier measure_replace earlier
}

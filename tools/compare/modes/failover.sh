#!/usr/bin/env bash
# Mode "failover" of tools/bench-compare: time from the leader's failure to the next acknowledged write.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

# shellcheck source=/dev/null
. "$top/tools/compare/modes/failover-pauses.sh"

# How the leader fails: KILL ends its process, and STOP looks to the other nodes like a dead machine.
declare -A endings=([KILL]='its process is killed' [STOP]='it stands still, as if its machine were gone')
failover_seconds=2.3 # How long the writer runs. The leader fails after one second.
kills_per_cluster=10 # After this many failovers per signal, the cluster is stopped and the next setup is measured.

# Send signal $1 to node $2. Unless the signal is STOP, wait for the process to exit.
end_node() {
    kill "-$1" "${pids[$2]}"
    [ "$1" = STOP ] || wait "${pids[$2]}" 2>/dev/null || true
}

# Print the endpoints $1 without node $2. Clients must avoid the failing leader, or their timeouts would be measured.
without_node() { tr , '\n' <<<"$1" | sed "$2d" | paste -sd,; }

# Send signal $1 to the leader while one client writes. Append the longest gap between acknowledged writes to file $2.
failover_holdfast() {
    local output=$work/failover.json ended writer
    ended=$(leader)
    "$build/holdfast-bench" --failover --endpoint "$(without_node "$holdfast_endpoints" "$ended")" --duration "$failover_seconds" >"$output" &
    writer=$!
    sleep 1
    end_node "$1" "$ended"
    wait "$writer" || die 'the writer failed'
    [ "$1" = KILL ] || end_node KILL "$ended"
    summaries longest_gap_ms "$output" >>"$2"
    start_holdfast_node "$ended"
    wait_ready "$ended"
    sleep 0.5
}

# Like failover_holdfast, for etcd. holdfast-bench cannot write to etcd, so time a put that is retried until success.
failover_etcd() {
    local ended begin others
    ended=$(leader)
    others=$(without_node "$etcd_endpoints" "$ended")
    begin=$(date +%s%N)
    end_node "$1" "$ended"
    until etcdctl --endpoints="$others" --dial-timeout=300ms --command-timeout=300ms put k v >/dev/null 2>&1; do :; done
    awk "BEGIN {print ($(date +%s%N) - $begin) / 1e6}" >>"$2"
    [ "$1" = KILL ] || end_node KILL "$ended"
    start_etcd_node "$ended"
    wait_ready "$ended"
    sleep 0.5
}

# measure_failovers holdfast|earlier|etcd plain|TLS COUNT: measure COUNT failovers per signal in a new cluster.
measure_failovers() {
    local way i file daemon='' authority=''
    [ "$1" != earlier ] || daemon=$earlier/holdfastd
    [ "$2" = plain ] || authority=$work/authority.pem
    start_fresh "${1/earlier/holdfast}"
    for ((i = 0; i < $3; i++)); do
        for way in "${ways[@]}"; do
            file=$work/failovers.$1.$2.$way
            "failover_$system" "$way" "$file"
            say "$1, $2: failover $(wc -l <"$file") of $kills took $(tail -n 1 "$file") ms (SIG$way)"
        done
    done
    end_nodes TERM
}

# print_failovers holdfast|earlier|etcd plain|TLS SIGNAL: print the table row with these failover times.
print_failovers() {
    local file=$work/failovers.$1.$2.$3 ours=$work/failovers.holdfast.$2.$3 ratios=''
    [ "$1" = holdfast ] ||
        ratios="$(ratio "$(median <"$ours")" "$(median <"$file")" 2), $(ratio "$(p90 <"$ours")" "$(p90 <"$file")" 2)"
    printf '| %s, %s: %s | %s | %.0f | %s |\n' "$1" "$2" "${endings[$3]}" "$(median_and_range "$file" 1)" "$(p90 <"$file")" "$ratios"
}

# compare_failovers SIGNAL...: measure failovers after each signal for all systems, and print the table.
compare_failovers() {
    local setups=(holdfast/plain holdfast/TLS) ways=("$@") setup way left
    [ -z "$earlier" ] || setups=({holdfast,earlier}/plain {holdfast,earlier}/TLS)
    ! $with_etcd || setups+=(etcd/plain)
    "$build/holdfast" tls new "$work/authority.pem" >/dev/null
    for ((left = kills; left > 0; left -= kills_per_cluster)); do
        for setup in "${setups[@]}"; do
            measure_failovers "${setup%/*}" "${setup#*/}" $((left < kills_per_cluster ? left : kills_per_cluster))
        done
    done
    printf '\n| from the leader failure to the next acknowledged write, %s times, ms ' "$kills"
    printf "| median (range) | p90 | holdfast's median and p90, divided by these |\n| --- | --- | --- | --- |\n"
    for way in "${ways[@]}"; do
        for setup in "${setups[@]}"; do print_failovers "${setup%/*}" "${setup#*/}" "$way"; done
    done
}

run_failover() {
    local signals=()
    [[ ,$parts =~ ^(,(kill|stop|clients|browser))+$ ]] || die "--parts $parts is not a list of kill, stop, clients and browser"
    [[ $parts != *browser* || ${earlier:+set} = "${earlier_client:+set}" ]] ||
        die 'the part "browser" takes --earlier and --earlier-client together'
    [[ $parts != *kill* ]] || signals+=(KILL)
    [[ $parts != *stop* ]] || signals+=(STOP)
    describe_machine
    [ ${#signals[@]} -eq 0 ] || compare_failovers "${signals[@]}"
    [[ $parts != *clients* ]] || compare_client_pauses
    [[ $parts != *browser* ]] || compare_browser_pauses
}

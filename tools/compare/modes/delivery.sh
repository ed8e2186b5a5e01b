#!/usr/bin/env bash
# tools/bench-compare delivery
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

# Milliseconds from each append on node $1 to its event on node $2.
deliver_event() {
    local path=/v1/namespaces/default/sessions/s/events body='{"events":[{"type":"t","data":"########"}]}'
    "$build/tools/compare/bench-delivery" "${api[$1]}" \
        "POST $path HTTP/1.1"$'\r\n'"Host: h"$'\r\n'"Content-Type: application/json"$'\r\n'"Content-Length: ${#body}"$'\r\n\r\n'"$body" \
        "${api[$2]}" "GET $path HTTP/1.1"$'\r\n'"Host: h"$'\r\n'"Accept: text/event-stream"$'\r\n\r\n' $((seconds * 25))
}

# The same in Redis, with the commands $1 before the message is published.
deliver_message() {
    local port
    for port in "${replica_ports[@]}"; do
        "$build/tools/compare/bench-delivery" "$redis_port" "$1"$'PUBLISH events ########\r\n' \
            "$port" $'SUBSCRIBE events\r\n' $((seconds * 25))
    done
}

print_delivery() {
    [ ! -s "$2" ] || printf '| %s | %.2f ms | %.2f ms |\n' "$1" "$(median <"$2")" \
        "$(sort -g "$2" | awk '{v[NR] = $1} END {print v[int(NR * 0.99)]}')"
}

run_delivery() {
    local round node replica_ports=()
    if command -v redis-server >/dev/null; then
        start_redis
        start_replicas
    else
        say '*** redis-server is not installed: it is SKIPPED (apt-get install redis-server) ***'
    fi
    start_fresh holdfast
    describe_machine
    curl -sf -o "$work/made" -X PUT -H 'Content-Type: application/json' -d '{}' \
        "http://127.0.0.1:${api[1]}/v1/namespaces/default/sessions/s" || die 'could not create a session'
    for round in $(seq "$rounds"); do
        say "round $round of $rounds"
        for node in 1 2 3; do deliver_event $node $((node % 3 + 1)) >>"$work/events"; done
        [ -n "$redis_pid" ] || continue
        kill -STOP "${pids[@]}"
        deliver_message $'SET event ########\r\nWAIT 1 1000\r\n' >>"$work/stored"
        deliver_message '' >>"$work/published"
        kill -CONT "${pids[@]}"
        sleep 1
        for node in 1 2 3; do wait_ready $node; done
    done
    printf '\n| from a write on one node to the message on another, %s rounds, alternating | median | p99 |\n| --- | --- | --- |\n' "$rounds"
    print_delivery 'Holdfast: append an event' "$work/events"
    print_delivery 'Redis: SET, WAIT 1, PUBLISH' "$work/stored"
    print_delivery 'Redis: PUBLISH, which stores nothing' "$work/published"
    end_nodes TERM
}

#!/usr/bin/env bash
# Mode "streams" of tools/bench-compare: memory of thousands of idle or unread event streams, and their effect on writers.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

# Open $streams event streams on node 1, spread over the sessions ${1}0 to ${1}9, and never read them.
hold_streams() {
    local i fd
    for ((i = 0; i < streams; i++)); do
        exec {fd}<>"/dev/tcp/127.0.0.1/${api[1]}"
        printf 'GET /v1/namespaces/default/sessions/%s%s/events HTTP/1.1\r\nHost: h\r\nAccept: text/event-stream\r\n\r\n' \
            "$1" $((i % 10)) >&"$fd"
    done
    : >"$work/held"
    kill -STOP $BASHPID # Suspend this shell. A "sleep" child would inherit the connections and keep them open.
}

# Create the sessions ${1}0 to ${1}9. Each gets one tiny event, and then $2 events of 200 kB.
make_sessions() {
    local i
    {
        printf '{"create":{},"events":[{"type":"t","data":0}'
        for ((i = 0; i < $2; i++)); do printf ',{"type":"t","data":"%0200000d"}' 0; done
        printf ']}'
    } >"$work/events"
    for i in {0..9}; do
        curl -sf -o "$work/made" -H 'Content-Type: application/json' --data-binary "@$work/events" \
            "http://127.0.0.1:${api[1]}/v1/namespaces/default/sessions/$1$i/events" || die 'could not create a session'
    done
}

sent_bytes() { curl -sf -m 5 "http://127.0.0.1:${api[1]}/metrics" | sed -n 's/^holdfast_http_sent_bytes_total \([0-9]*\)$/\1/p'; }
# Wait until the node has almost stopped sending, because the clients' socket buffers are full.
await_standstill() {
    local before=0 now
    while now=$(sent_bytes) && [ $((now - before)) -gt 1000000 ]; do
        before=$now
        sleep 1
    done
}

# Print "P99_WITHOUT P99_WITH KIB_PER_STREAM" for streams of the sessions ${1}0 to ${1}9. $2 is the node's memory in KiB
# before it had any streams.
measure_streams() {
    local without with memory
    without=$(write_p99 "$seconds")
    rm -f "$work/held"
    hold_streams "$1" &
    holder_pid=$!
    await 'the streams were not opened' "$work/n1.log" [ -e "$work/held" ]
    await_standstill
    memory=$(anonymous_kib "${pids[1]}")
    with=$(write_p99 "$seconds")
    [ "$(open_connections)" -ge "$streams" ] ||
        say '*** the node closed streams that were not read for 30 s: use a lower --seconds, or a machine that is less busy ***'
    end_streams
    await 'the node did not notice the end of the streams' "$work/n1.log" has_no_streams
    sleep 2
    awk "BEGIN {print $without, $with, ($memory - $2) / $streams}"
}

run_streams() {
    local round kind idle
    ulimit -n "$(ulimit -Hn)"
    [ "$(ulimit -n)" -gt $((streams + 1000)) ] || die "$streams streams need a higher open file limit (ulimit -Hn)"
    archive=none
    start_fresh holdfast
    describe_machine
    make_sessions idle 0
    make_sessions unread 10
    write_p99 10 >/dev/null # Warm up until flushes reach their steady state.
    idle=$(anonymous_kib "${pids[1]}")
    for kind in idle unread; do # Idle streams use less memory. They go first, because a node keeps some freed memory.
        for round in $(seq "$rounds"); do
            measure_streams $kind "$idle" >>"$work/$kind"
            say "round $round of $rounds, $kind: p99 without and with, KiB per stream: $(tail -n 1 "$work/$kind")"
        done
    done
    printf '\n| %s event streams on one of three nodes, medians of %s rounds | memory of its process per stream | p99 of %s writes/s without, with them |\n| --- | --- | --- |\n' \
        "$streams" "$rounds" "$rate"
    for kind in idle unread; do
        printf '| %s | %.1f KiB | %.2f ms, %.2f ms: %.2fx |\n' $kind "$(figure "$work/$kind" 3)" "$(figure "$work/$kind" 1)" \
            "$(figure "$work/$kind" 2)" "$(awk '{print $2 / $1}' "$work/$kind" | median)"
    done
    end_nodes TERM
}

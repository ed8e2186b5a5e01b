#!/usr/bin/env bash
# Mode "handshakes" of tools/bench-compare: write latency while a client keeps opening TLS connections to the leader.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

# Print the write p99 while an unauthenticated client keeps opening TLS connections to port $1. Append its handshakes
# per second to file $2.
p99_beside_strangers() {
    nice -n 19 openssl s_time -connect "127.0.0.1:$1" -new -time $((seconds + 2)) >"$work/knocks" 2>&1 &
    sleep 1
    write_p99 "$seconds"
    wait $! || die "the handshakes failed: $(tail -n 3 "$work/knocks")"
    awk '/ real seconds/ {print $1 / $4}' "$work/knocks" >>"$2"
}

run_handshakes() {
    local round first now term
    "$build/holdfast" tls new "$work/authority.pem" >/dev/null
    authority=$work/authority.pem
    start_fresh holdfast
    describe_machine
    first=$(leader)
    term=$(current_term)
    write_p99 5 >/dev/null # Warm up until flushes reach their steady state.
    for round in $(seq "$rounds"); do
        write_p99 "$seconds" >>"$work/alone"
        p99_beside_strangers "${api[$first]}" "$work/knocks.api" >>"$work/api"
        say "round $round of $rounds: p99 $(tail -qn 1 "$work/alone" "$work/api" | paste -sd ' ')"
    done
    now=$(current_term)
    printf '\n| p99 of %s writes/s, medians of %s rounds of %s s, alternating | | |\n| --- | --- | --- |\n' "$rate" "$rounds" "$seconds"
    printf '| no strangers | %.2f ms | |\n' "$(median <"$work/alone")"
    printf '| %.0f handshakes per second | %.2f ms | %sx |\n' "$(median <"$work/knocks.api")" "$(median <"$work/api")" \
        "$(ratio "$(median <"$work/api")" "$(median <"$work/alone")" 2)"
    printf '\nElections meanwhile: %s\n' $((now - term))
    end_nodes TERM
}

#!/usr/bin/env bash
# tools/bench-compare tls
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

# Clients that send as soon as they have an answer get later answers when there are fewer per second. How much longer
# a write takes by itself shows at the same rate.
even_rate=1000

# Column $3 for way $1 and case $2 as a share of what it is when all is plain: the median of the rounds' own shares, as the
# machine changes less within a round than between rounds. With "-" as $4, the difference instead.
beside_plain() {
    paste "$work/$1.$2" "$work/plain.$2" | awk "{print \$$3 ${4:-/} \$($3 + NF / 2)}" | median |
        awk '{printf "%.2f", $1}'
}

run_tls() {
    local round way i workload clients name rate_now
    local -a ways=(plain nodes all) flags
    cases=("${cases[@]:0:2}" "put, 64 clients, $even_rate/s|put|-|64|$even_rate")
    "$build/holdfast" tls new "$work/authority.pem" >/dev/null
    "$build/holdfast" tls ca "$work/authority.pem" >"$work/ca.pem"
    for round in $(seq "$rounds"); do
        for way in "${ways[@]}"; do
            say "round $round of $rounds: $way"
            authority=
            [ "$way" = plain ] || authority=$work/authority.pem
            start_fresh holdfast
            begin_at_follower
            flags=()
            if [ "$way" = all ]; then
                holdfast_endpoints=${holdfast_endpoints//http:/https:}
                flags=(--ca "$work/ca.pem")
            fi
            for i in "${!cases[@]}"; do
                IFS='|' read -r _ workload _ clients rate_now <<<"${cases[$i]}"
                measure holdfast "$workload" "$clients" "$work/$way.$i" "${flags[@]}" ${rate_now:+--rate "$rate_now"}
            done
            end_nodes TERM
        done
        ways=("${ways[2]}" "${ways[1]}" "${ways[0]}")
    done
    describe_machine
    printf '\n| encrypted | load | rate | p50 | p99 | CPU time of the three nodes per request | of the load generator |\n'
    printf '| --- | --- | --- | --- | --- | --- | --- |\n'
    for i in "${!cases[@]}"; do
        for way in plain nodes all; do
            case $way in
            plain) name=nothing ;;
            nodes) name='between the nodes' ;;
            all) name='clients, too' ;;
            esac
            printf '| %s | %s | %.0f/s: %s | %.2f ms: %s | %.2f ms | %.0f us: %s | %.0f us |\n' "$name" "${cases[i]%%|*}" \
                "$(figure "$work/$way.$i" 1)" "$(beside_plain "$way" "$i" 1)" \
                "$(figure "$work/$way.$i" 2)" "$(beside_plain "$way" "$i" 2 -)" "$(figure "$work/$way.$i" 3)" \
                "$(figure "$work/$way.$i" 4)" "$(beside_plain "$way" "$i" 4)" "$(figure "$work/$way.$i" 7)"
        done
    done
    printf '\nMedians of %s rounds of %s s each, alternating, 256-byte values, a million keys.\n' "$rounds" "$seconds"
}

#!/usr/bin/env bash
# Mode "tenants" of tools/bench-compare: write latency while another namespace is flooded, with and without a quota.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

flood_quota=100 # Writes per second.

# Flood the namespace $1 from 64 connections without a rate limit, and print the write p99 of another namespace.
p99_beside_flood() {
    local flood
    "$build/holdfast-bench" --endpoint "$holdfast_endpoints" --namespace "$1" --workload put --connections 64 \
        --duration $((seconds + 2)) --warmup 0 --output json >"$work/flood" 2>&1 &
    flood=$!
    sleep 1
    write_p99 "$seconds"
    wait $flood || true # Ignore the exit status: holdfast-bench counts writes over the quota as errors.
    sed -n 's/.*"rate_per_s":\([0-9]*\).*"429":\([0-9]*\).*/\1 \2/p' "$work/flood" >>"$work/flood.$1"
}

run_tenants() {
    local round case_now quota
    start_fresh holdfast
    describe_machine
    for case_now in limited unlimited; do
        quota=$([ $case_now = limited ] && echo $flood_quota || echo null)
        curl -sf -m 10 -X PUT -H 'Content-Type: application/json' -d "{\"quotas\":{\"writes_per_s\":$quota}}" \
            -o "$work/made" "http://127.0.0.1:${api[1]}/v1/namespaces/$case_now" || die 'could not create a namespace'
    done
    for round in $(seq "$rounds"); do
        say "round $round of $rounds"
        write_p99 "$seconds" >>"$work/alone"
        p99_beside_flood limited >>"$work/limited"
    done
    # The unlimited flood runs last, because the nodes keep flushing its writes for a while.
    for round in $(seq "$rounds"); do p99_beside_flood unlimited >>"$work/unlimited"; done
    printf '\n| p99 of %s writes/s, medians of %s rounds of %s s, alternating | | |\n| --- | --- | --- |\n' "$rate" "$rounds" "$seconds"
    printf '| no other writers | %.2f ms | |\n' "$(median <"$work/alone")"
    for case_now in limited unlimited; do
        printf '| 64 clients flood another namespace, %s | %.2f ms | %.2fx |\n' \
            "$([ $case_now = limited ] && echo "whose quota is $flood_quota writes/s" || echo 'without a quota')" \
            "$(median <"$work/$case_now")" "$(awk "BEGIN {print $(median <"$work/$case_now") / $(median <"$work/alone")}")"
    done
    say "writes/s and rejections of the flood, per round: $(paste -sd, "$work/flood.limited")"
    end_nodes TERM
}

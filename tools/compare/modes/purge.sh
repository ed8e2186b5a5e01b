#!/usr/bin/env bash
# Mode "purge" of tools/bench-compare: time to purge a deleted namespace, and the effect on writes to another one.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

records() { curl -sf -m 5 "http://127.0.0.1:${api[1]}/metrics" | sed -n 's/^holdfast_store_records \([0-9]*\)$/\1/p'; }

run_purge() {
    local before during begin left writer took
    start_fresh holdfast
    describe_machine
    curl -sf -m 10 -X PUT -H 'Content-Type: application/json' -d '{}' -o "$work/made" \
        "http://127.0.0.1:${api[1]}/v1/namespaces/doomed" || die 'could not create the namespace'
    left=$(records)
    say "writing $sessions sessions"
    "$build/holdfast-bench" --endpoint "$holdfast_endpoints" --namespace doomed --workload append \
        --sessions "$sessions" --fill --duration 0 --connections 8 >&2
    before=$(write_p99 10)
    begin=$(date +%s%N)
    curl -sf -m 10 -X DELETE "http://127.0.0.1:${api[1]}/v1/namespaces/doomed" || die 'could not delete the namespace'
    write_p99 10 >"$work/during" &
    writer=$!
    # Wait until the namespace's records are purged. The threshold allows for the concurrent writes, which add far fewer
    # than $sessions records.
    until [ "$(records)" -lt $((left + sessions)) ]; do sleep 0.2; done
    took=$(milliseconds "$begin")
    wait $writer
    during=$(cat "$work/during")
    printf '\n| a namespace of %s sessions is deleted, under %s writes/s to another one | |\n| --- | --- |\n' "$sessions" "$rate"
    printf '| time until it is purged | %s ms |\n' "$took"
    printf '| p99 of writes before, during | %.2f ms, %.2f ms: %.1fx |\n' "$before" "$during" "$(awk "BEGIN {print $during / $before}")"
    end_nodes TERM
}

#!/usr/bin/env bash
# tools/bench-compare patches
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

# send_file METHOD PATH FILE: print the status, which is 504 if the nodes take long.
send_file() {
    curl -s -m 120 -o /dev/null -w '%{http_code}' -X "$1" -H 'Content-Type: application/json' \
        --data-binary "@$work/$3" "http://127.0.0.1:${api[1]}/v1/namespaces/default/$2"
}

is_written() { [[ $(send_file "$@") == 20? ]]; }

processor_ms() { awk -v ticks="$(getconf CLK_TCK)" '{print int(($14 + $15) * 1000 / ticks)}' "/proc/${pids[1]}/stat"; }
most_memory_mib() { awk '/^VmHWM/ {print int($2 / 1024)}' "/proc/${pids[1]}/status"; }

# Print the time until a transaction of 24 patches and a write after it are executed, and what that takes of one node.
measure_patches() {
    local begin before status
    start_fresh holdfast
    await 'the item was not written' "$work/n1.log" is_written PUT items/large large.json
    before=$(processor_ms)
    begin=$(date +%s%N)
    status=$(send_file POST transactions patches.json)
    [ "$status" = 200 ] || [ "$status" = 504 ] || die "the transaction returned $status"
    until is_written PUT items/small small.json; do
        [ "$(milliseconds "$begin")" -lt 600000 ] || die 'the patches were not executed within 10 minutes'
        sleep 0.1
    done
    echo "$(milliseconds "$begin") $(($(processor_ms) - before)) $(most_memory_mib)"
    end_nodes KILL
}

run_patches() {
    local round name
    awk 'BEGIN {for (i = 0; i < 380000; i++) printf "%s\"%x\":{}", i ? "," : "{", i; print "}"}' >"$work/large.json"
    seq 24 | sed 's|.*|{"method":"PATCH","path":"items/large","body":{"n":&}}|' | paste -sd, |
        sed 's/.*/{"ops":[&]}/' >"$work/patches.json"
    echo 1 >"$work/small.json"
    for round in $(seq "$rounds"); do
        say "round $round of $rounds"
        measure_patches >>"$work/Holdfast"
        [ -z "$earlier" ] || build=$earlier measure_patches >>"$work/earlier"
    done
    describe_machine
    printf '\n| 24 patches of an item of 4 MB, medians of %s rounds | time | CPU time of a node | its peak memory |\n' "$rounds"
    echo '| --- | --- | --- | --- |'
    for name in Holdfast ${earlier:+earlier}; do
        printf '| %s | %.0f ms | %.0f ms | %.0f MiB |\n' "$name" "$(figure "$work/$name" 1)" "$(figure "$work/$name" 2)" \
            "$(figure "$work/$name" 3)"
    done
}

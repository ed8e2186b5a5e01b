#!/usr/bin/env bash
# Mode "memory" of tools/bench-compare: the anonymous memory of idle Holdfast and etcd nodes.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

run_memory() {
    local system_now node kib
    describe_machine
    printf '\n| idle node | RssAnon of each, MB |\n| --- | --- |\n'
    for system_now in holdfast etcd; do
        if [ $system_now = etcd ] && ! $with_etcd; then continue; fi
        start_fresh $system_now
        sleep 5
        printf '| %s |' $system_now
        for node in 1 2 3; do
            kib=$(awk '/^RssAnon:/ {print $2}' "/proc/${pids[$node]}/status")
            printf ' %s' "$(awk "BEGIN {printf \"%.1f\", $kib / 1024}")"
        done
        printf ' |\n'
        end_nodes TERM
    done
}

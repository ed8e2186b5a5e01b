#!/usr/bin/env bash
# Mode "load" of tools/bench-compare: writes and reads per second and their CPU cost, compared with etcd or another build.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

# print_floor RIVAL: print the table for bench-floor, with its rates relative to RIVAL ("etcd" or "earlier").
print_floor() {
    local rival=$1 i file
    printf '\n| network and disk alone | requests/s | p50 | p99 | times %s | the three nodes | its load generator |\n' "$rival"
    printf '| --- | --- | --- | --- | --- | --- | --- |\n'
    for i in "${!cases[@]}"; do
        file=$work/floor.$i
        [ -s "$file" ] || continue
        printf '| %s | %s | %.2f ms | %.2f ms |' "${cases[i]%%|*}" "$(median_and_range "$file" 1)" "$(figure "$file" 2)" "$(figure "$file" 3)"
        [ ! -s "$work/$rival.$i" ] || printf ' %s' "$(ratio_and_range "$file" "$work/$rival.$i" 1)"
        printf ' | %.0f us | %.0f us |\n' "$(figure "$file" 4)" "$(figure "$file" 7)"
    done
}

# print_load RIVAL: print the tables that compare Holdfast with RIVAL ("etcd" or "earlier").
print_load() {
    local rival=$1 i system_now file
    describe_machine
    printf '\n| load | Holdfast, requests/s | p50 | p99 | %s, requests/s | p50 | p99 | ratio |\n| --- | --- | --- | --- | --- | --- | --- | --- |\n' "$rival"
    for i in "${!cases[@]}"; do
        printf '| %s |' "${cases[i]%%|*}"
        for system_now in holdfast "$rival"; do
            file=$work/$system_now.$i
            if [ -s "$file" ]; then
                printf ' %s | %.2f ms | %.2f ms |' "$(median_and_range "$file" 1)" "$(figure "$file" 2)" "$(figure "$file" 3)"
            else
                printf ' - | - | - |'
            fi
        done
        [ ! -s "$work/$rival.$i" ] || printf ' %s' "$(ratio_and_range "$work/holdfast.$i" "$work/$rival.$i" 1)"
        printf ' |\n'
    done
    printf '\n| cost per request for the three nodes |'
    printf ' %s | in the kernel | context switches | its load generator |' Holdfast "$rival"
    printf '\n| --- | --- | --- | --- | --- | --- | --- | --- | --- |\n'
    for i in "${!cases[@]}"; do
        printf '| %s |' "${cases[i]%%|*}"
        for system_now in holdfast "$rival"; do
            file=$work/$system_now.$i
            if [ -s "$file" ]; then
                printf ' %.0f us | %.0f us | %.2f | %.0f us |' "$(figure "$file" 4)" "$(figure "$file" 6)" \
                    "$(figure "$file" 5)" "$(figure "$file" 7)"
            else
                printf ' - | - | - | - |'
            fi
        done
        printf '\n'
    done
    print_floor "$rival"
    printf '\nRatios are calculated for each round. Medians (and ranges) of %s rounds of %s s each, 256-byte values, a million keys' "$rounds" "$seconds"
    describe_limits
}

# load_all NAME: run the loads in "cases" (lib/load.sh) on the nodes that were just started, then stop the nodes.
load_all() {
    local i workload theirs clients
    begin_at_follower
    limit_nodes
    for i in "${!cases[@]}"; do
        IFS='|' read -r _ workload theirs clients <<<"${cases[$i]}"
        [ "$system" = holdfast ] || workload=$theirs
        [ "$workload" = - ] || measure "$system" "$workload" "$clients" "$work/$1.$i"
    done
    end_nodes TERM
}

run_load() {
    local round rival=etcd
    [ -z "$earlier" ] || rival=earlier
    for round in $(seq "$rounds"); do
        say "round $round of $rounds"
        start_fresh holdfast
        load_all holdfast
        if [ -n "$earlier" ]; then
            build=$earlier start_fresh holdfast
            load_all earlier
        elif $with_etcd; then
            start_fresh etcd
            load_all etcd
        fi
        start_fresh floor
        load_all floor
    done
    print_load $rival
}

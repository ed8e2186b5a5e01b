#!/usr/bin/env bash
# Mode "regions" of tools/bench-compare: nodes that are far apart. Checks the arguments, and runs the Python
# package tools/compare/regions.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

run_regions() {
    local -a list
    local ms
    read -ra list <<<"${round_trips//,/ }"
    for ms in "${list[@]:-}"; do
        [[ $ms =~ ^[1-9][0-9]{0,2}$ ]] || die "--round-trips $round_trips is not a list of milliseconds from 1 to 999"
    done
    [ -x "$build/tools/compare/bench-wan" ] || die "$build/tools/compare/bench-wan does not exist; build first"
    [ -z "$etcd_client" ] || die '--etcd-client is for "load" only'
    describe_machine
    run_package regions --rounds "$rounds" --seconds "$seconds" --etcd "$with_etcd" --round-trips "${list[@]}"
}

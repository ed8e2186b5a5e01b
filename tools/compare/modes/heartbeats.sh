#!/usr/bin/env bash
# tools/bench-compare heartbeats
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

bench=$top/clients/typescript/bench/heartbeats
idle_workers=1000
rows=('polls per second' 'CPU time of the mean node, ms per second' 'of the busiest node')

# measure_idle_workers NAME BUILD CLIENT
measure_idle_workers() {
    daemon=$2/holdfastd start_fresh holdfast
    node "$bench/idle-workers.js" "$3" "$holdfast_endpoints" $idle_workers "$seconds" >>"$work/$1.figures"
    say "$1: $(tail -n 1 "$work/$1.figures")"
    end_nodes TERM
}

compare_idle_workers() {
    local round row
    [ -z "$earlier" ] || build_earlier_client
    for round in $(seq "$rounds"); do
        measure_idle_workers holdfast "$build" "$top/clients/typescript"
        [ -z "$earlier" ] || measure_idle_workers earlier "$earlier" "$work/client"
    done
    printf '\n| %s idle workers | Holdfast |%s\n| --- | --- |%s\n' $idle_workers "${earlier:+ earlier | ratio |}" "${earlier:+ --- | --- |}"
    for row in "${!rows[@]}"; do
        if [ -n "$earlier" ]; then
            print_comparison "${rows[row]}" "$work"/{holdfast,earlier}.figures $((row + 1))
        else
            echo "| ${rows[row]} | $(median_and_range "$work/holdfast.figures" $((row + 1))) |"
        fi
    done
}

run_heartbeats() {
    [[ ,$parts =~ ^(,(workers|proxy))+$ ]] || die "--parts $parts is not a list of workers and proxy"
    [ "${earlier:+set}" = "${earlier_client:+set}" ] || die '"heartbeats" takes --earlier and --earlier-client together'
    install_client
    describe_machine
    describe_node
    [[ $parts != *workers* ]] || compare_idle_workers
    if [[ $parts = *proxy* ]]; then
        start_fresh holdfast
        node "$bench/buffering-proxy.js" "${holdfast_endpoints%%,*}" $((12 * seconds))
        end_nodes TERM
    fi
}

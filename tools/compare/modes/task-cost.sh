#!/usr/bin/env bash
# Mode "task-cost" of tools/bench-compare: CPU time, requests and stored bytes per task, compared with an earlier build.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

client=$top/clients/typescript
rows=("the worker's CPU time, ms" "the creating client's CPU time, ms" "the three nodes' CPU time, ms"
    requests commands 'stored per node, kB' 'tasks per second (not per 1000)')

# measure_cost NAME BUILD CLIENT KIND: measure one round on a new cluster. The client always connects to the leader,
# because forwarding by a follower would add CPU time.
measure_cost() {
    local leading
    daemon=$2/holdfastd
    start_fresh holdfast
    leading=$(leader)
    node "$client/bench/task-cost.js" "$3" "http://127.0.0.1:${api[leading]}" "$holdfast_endpoints" "$tasks" "$4" \
        >>"$work/$1-$4.figures"
    end_nodes KILL 2>/dev/null # Hide the shell's messages about killed jobs.
}

# print_costs KIND TITLE: print the table that compares both builds for this kind of task.
print_costs() {
    local row ours=$work/this-$1.figures theirs=$work/earlier-$1.figures
    printf '\n| per 1000 tasks %s | this build | earlier | ratio |\n| --- | --- | --- | --- |\n' "$2"
    for row in $(seq ${#rows[@]}); do
        printf '| %s | %s | %s | %s |\n' "${rows[row - 1]}" "$(median_and_range "$ours" "$row")" \
            "$(median_and_range "$theirs" "$row")" "$(ratio_and_range "$ours" "$theirs" "$row")"
    done
}

run_task-cost() {
    local round kind
    [[ -n $earlier && -n $earlier_client ]] || die '"task-cost" requires --earlier and --earlier-client'
    install_client
    build_earlier_client
    describe_machine
    describe_node
    for round in $(seq "$rounds"); do
        say "round $round of $rounds"
        for kind in plain prefetch effects; do
            ((round % 2)) || measure_cost earlier "$earlier" "$work/client" $kind
            measure_cost this "$build" "$client" $kind
            ! ((round % 2)) || measure_cost earlier "$earlier" "$work/client" $kind
        done
    done
    print_costs plain 'without effects'
    print_costs prefetch 'with a prefetch of 192'
    print_costs effects 'that each write an item'
    printf '\nMedians and ranges of %s rounds (A B B A), each with %s tasks on empty nodes.\n' "$rounds" "$tasks"
}

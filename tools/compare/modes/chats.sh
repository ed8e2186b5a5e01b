#!/usr/bin/env bash
# Mode "chats" of tools/bench-compare: the AI SDK's chat, with the route and the workers of both languages.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

bench=$top/clients/typescript/bench/chats
rows=('first token, median, ms' 'first token, longest, ms' 'CPU time per answer: nodes, ms' 'route, ms' 'worker, ms' 'total, ms'
    'memory: route, MiB' 'worker, MiB' 'without Holdfast: first token, median, ms' 'without Holdfast: first token, longest, ms'
    'without Holdfast: CPU time per answer, ms' 'without Holdfast: memory, MiB')
declare -A titles=([ai]='TypeScript, AI SDK' [pydantic-ai]='Python, Pydantic AI' [langgraph]='Python, LangGraph')

# measure_chats PART: measure one round on a new cluster.
measure_chats() {
    local port server_port words=("$python" "$top/clients/python/bench/chats.py" "$1")
    [ "$1" != ai ] || words=(node "$bench/stack.js")
    start_fresh holdfast
    take_port port
    take_port server_port
    HOLDFAST_ENDPOINTS=$holdfast_endpoints PYTHONPATH=$top/clients/python/src \
        node "$bench/measure.js" "$(IFS=, && echo "${pids[*]}")" "$port" "$server_port" "$answers" "$seconds" "${words[@]}" \
        >>"$work/$1.figures"
    say "$1: $(tail -n 1 "$work/$1.figures")"
    end_nodes KILL 2>/dev/null # Hide the shell's messages about killed jobs.
}

print_chats() {
    local row part
    printf '\n| %s answers streaming |' "$answers"
    for part in "$@"; do printf ' %s |' "${titles[$part]}"; done
    printf '\n| --- |'
    printf ' --- |%.0s' "$@"
    for row in "${!rows[@]}"; do
        printf '\n| %s |' "${rows[row]}"
        for part in "$@"; do printf ' %s |' "$(median_and_range "$work/$part.figures" $((row + 1)) 1)"; done
    done
    printf '\n\nMedians and ranges of %s rounds. An answer has 400 tokens in %s s.\n' "$rounds" "$seconds"
}

run_chats() {
    local round part chosen
    [[ $answers =~ ^[1-9][0-9]*$ ]] || die "--answers $answers is not a positive integer"
    [[ ,$parts =~ ^(,(ai|pydantic-ai|langgraph))+$ ]] || die "--parts $parts is not a list of ai, pydantic-ai and langgraph"
    IFS=, read -ra chosen <<<"$parts"
    [[ $parts = ai || -n $python ]] || install_python_packages
    install_client
    describe_machine
    describe_node
    for round in $(seq "$rounds"); do
        say "round $round of $rounds"
        for part in "${chosen[@]}"; do measure_chats "$part"; done
    done
    print_chats "${chosen[@]}"
}

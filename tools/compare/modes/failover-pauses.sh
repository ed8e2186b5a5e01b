#!/usr/bin/env bash
# The parts "clients" and "browser" of tools/bench-compare failover: the pauses that applications see.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

pauses=$top/clients/typescript/bench/pauses

# measure_client_pauses leader|follower SIGNAL: connect a TypeScript and a Python application to a node with this role,
# send SIGNAL to that node, and save the longest pauses that the applications report.
measure_client_pauses() {
    local ended endpoints client
    local -A applications
    start_fresh holdfast
    ended=$(leader)
    [ "$1" = leader ] || ended=$((ended % 3 + 1))
    endpoints=http://127.0.0.1:${api[ended]},$(without_node "$holdfast_endpoints" "$ended")
    node "$pauses/application.js" "$endpoints" >"$work/TypeScript.out" &
    applications[TypeScript]=$!
    PYTHONPATH=$top/clients/python/src "$python" "$top/clients/python/bench/pauses.py" "$endpoints" >"$work/Python.out" &
    applications[Python]=$!
    pids+=("${applications[@]}")
    for client in TypeScript Python; do
        await "the $client application did not start" "$work/$client.out" grep -x ready "$work/$client.out"
    done
    end_node "$2" "$ended"
    kill -USR2 "${applications[@]}"
    for client in TypeScript Python; do
        wait "${applications[$client]}" || die "the $client application failed"
        tail -n 1 "$work/$client.out" >>"$work/pauses.$1.$2.$client"
        say "$client, SIG$2 of a $1: pauses of $(tail -n 1 "$work/$client.out") ms"
        rm "$work/$client.out"
    done
    end_nodes KILL 2>/dev/null # Hide the shell's messages about killed jobs.
}

compare_client_pauses() {
    local failures=({leader,follower}.{KILL,STOP}) round failure client field
    [ -n "$python" ] || install_python_packages
    install_client
    for round in $(seq "$rounds"); do
        for failure in "${failures[@]}"; do measure_client_pauses "${failure%.*}" "${failure#*.}"; done
    done
    printf "\n| longest pause if the client's node fails, %s times, ms | client | calls | tasks | tokens |\n" "$rounds"
    echo '| --- | --- | --- | --- | --- |'
    for failure in "${failures[@]}"; do
        for client in TypeScript Python; do
            printf '| %s: %s | %s |' "${failure%.*}" "${endings[${failure#*.}]}" $client
            for field in 1 2 3; do printf ' %s |' "$(median_and_range "$work/pauses.$failure.$client" $field)"; done
            echo
        done
    done
}

# start_browser NAME BUILD TREE: start the browser measurement in the background, for this build and source tree.
start_browser() {
    HOLDFASTD=$2/holdfastd TMPDIR=$parent node "$pauses/browser.js" "$3" "$rounds" >"$work/browser.$1" &
    pids+=($!)
}

# Measure the pauses of examples/chat in a browser. With --earlier, both builds run at once, because they mostly wait.
compare_browser_pauses() {
    local program pid name role file=$work/browser.role
    for program in chromium haproxy openssl; do
        command -v $program >/dev/null || die "$program is missing (apt-get install $program)"
    done
    [ -d "$top/node_modules/playwright-core" ] || die 'Playwright is missing (tools/dev setup --full=clients)'
    install_client "$top/examples/chat"
    if [ -n "$earlier" ]; then
        mkdir "$work/tree"
        git -C "$top" archive "$earlier_client" | tar -x -C "$work/tree" || die "--earlier-client $earlier_client is not a commit"
        ln -s "$top/clients/typescript/node_modules" "$work/tree/clients/typescript/node_modules"
        "$work/tree/tools/build-client"
        start_browser earlier "$earlier" "$work/tree"
    fi
    start_browser holdfast "$build" "$top"
    for pid in "${pids[@]}"; do wait "$pid" || die 'the chat in the browser failed'; done
    pids=()
    printf '\n| examples/chat behind HAProxy | freezes | longest pause, s | answers that started again |\n| --- | --- | --- | --- |\n'
    for name in holdfast ${earlier:+earlier}; do
        for role in leader follower; do
            awk -v role=$role '$3 == role' "$work/browser.$name" >"$file"
            echo "| $name, $role | $(wc -l <"$file") | $(median_and_range "$file" 1 1) | $(awk '$2 > 1' "$file" | wc -l) |"
        done
    done
    [ -z "$earlier" ] || printf '\nRatio of the pauses: %s.\n' "$(ratio_and_range "$work"/browser.{holdfast,earlier} 1)"
}

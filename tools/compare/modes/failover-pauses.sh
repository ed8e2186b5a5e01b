#!/usr/bin/env bash
# The parts "clients" and "browser" of tools/bench-compare failover: the pauses that applications see.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

pauses=$top/clients/typescript/bench/pauses

# Measure the pauses of each client library and of the rivals, with the Python package tools/compare/pauses.
compare_client_pauses() {
    [ -x "$build/tools/compare/bench-wan" ] || die "$build/tools/compare/bench-wan does not exist; build first"
    command -v redis-server >/dev/null || die 'redis-server is missing (apt-get install redis-server)'
    [ -n "$python" ] || install_python_packages
    install_client "$top/clients/typescript/bench"
    run_package pauses --rounds "$rounds" --python "$python" --etcd "$with_etcd"
}

# start_browser NAME BUILD TREE: start the browser measurement in the background, for this build and source tree.
start_browser() {
    HOLDFASTD=$2/holdfastd TMPDIR=$parent node "$pauses/browser.js" "$3" "$rounds" >"$work/browser.$1" &
    pids+=($!)
}

# Measure the pauses of examples/chat and of the manual's AI SDK chat in a browser. They run at once, also with --earlier,
# because they mostly wait.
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
    HOLDFASTD=$build/holdfastd TMPDIR=$parent node "$pauses/ai-chat.js" $((3 * rounds)) >"$work/ai-chat" &
    pids+=($!)
    for pid in "${pids[@]}"; do wait "$pid" || die 'the chat in the browser failed'; done
    pids=()
    printf '\n| examples/chat behind HAProxy | freezes | longest pause, s | answers that started again |\n| --- | --- | --- | --- |\n'
    for name in holdfast ${earlier:+earlier}; do
        for role in leader follower; do
            awk -v role=$role '$3 == role' "$work/browser.$name" >"$file"
            echo "| $name, $role | $(wc -l <"$file") | $(median_and_range "$file" 1 1) | $(awk '$2 > 1' "$file" | wc -l) |"
        done
    done
    printf '\n| with a list of nodes | freezes | longest pause, ms |\n| --- | --- | --- |\n'
    echo "| the AI SDK chat | $(wc -l <"$work/ai-chat") | $(median_and_range "$work/ai-chat" 1) |"
    [ -z "$earlier" ] || printf '\nRatio of the pauses: %s.\n' "$(ratio_and_range "$work"/browser.{holdfast,earlier} 1)"
}

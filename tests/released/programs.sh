#!/usr/bin/env bash
# Runs the programs that store data with one version of the clients, and continue from it with another. Sourced, not run.
# shellcheck disable=SC2154 # tests/lib/shell/common sets the variables.

# shellcheck source=/dev/null
. "$(dirname "${BASH_SOURCE[0]}")/../lib/shell/one_node"

# add_programs NAME CLIENTS: copy the JavaScript programs to $work/NAME, where they import the client in that directory.
add_programs() {
    mkdir -p "$work/$1"/{node_modules,tests/released}
    ln -s "$2/typescript" "$work/$1/node_modules/holdfast-client"
    ln -s "$2/python/src" "$work/$1/python"
    ln -s "$top"/clients/typescript/node_modules/{@ag-ui,@langchain,@openai,ai,rxjs} "$work/$1/node_modules"
    ln -s "$top/clients" "$work/$1" # For test/lib.
    cp "$top"/tests/released/*.mjs "$work/$1/tests/released"
}

# add_current_clients: under the name "current".
add_current_clients() {
    need clients node curl "$top/build-python/bin/python" "$top/clients/typescript/node_modules/.bin/tsc"
    "$top/tools/build-client"
    add_programs current "$top/clients"
}

# add_released_clients COMMIT: under the name "released". They use the frameworks that are installed for the current version.
add_released_clients() {
    mkdir "$work/source"
    git -C "$top" archive "$1" clients tools/build-client | tar -x -C "$work/source"
    ln -s "$top/clients/typescript/node_modules" "$work/source/clients/typescript"
    "$work/source/tools/build-client"
    add_programs released "$work/source/clients"
}

# Each line has a program, its prefix for ids, and the first release that it applies to. A release is a row's number in the
# table of docs/compatibility.md.
programs_table='
chats.mjs            chats     3
checkpoints.mjs      graph-js  3
checkpoints.py       graph-py  3
sessions.mjs         log-js    3
sessions.py          log-py    3
unfinished.mjs       js        4
unfinished.py        py        4
unfinished_agents.py agents    5
threads.mjs          threads   5
memories.mjs         memories  6
memories.py          memories  6
chats.py             chats-py  9
graphs.mjs           trim-js   9
graphs.py            trim-py   9
rounds.mjs           round-js  9
rounds.py            round-py  9'

# run_program NAME PROGRAM PHASE PREFIX RELEASE: against the node at $url.
run_program() {
    local command=(python "$top/tests/released/$2")
    [[ $2 == *.py ]] || command=(node "$work/$1/tests/released/$2")
    HOLDFAST_ENDPOINTS=$url PYTHONPATH=$work/$1/python:$top/clients/python/tests \
        timeout --foreground "$patience_s" "${command[@]}" "${@:3}" </dev/null ||
        fail "$2 failed in the phase $3, with the $1 clients and the data of release $5"
}

# run_programs NAME PHASE PREFIX RELEASE: all of the table. Prints the name of each body that they execute.
run_programs() {
    local program prefix first
    while read -r program prefix first; do
        [[ -n $program && $4 -ge $first ]] || continue
        run_program "$1" "$program" "$2" "$3-$prefix" "$4"
    done <<<"$programs_table"
}

# each_ran_once RELEASE FILE...: the files together list all bodies of that release's programs, and none twice.
each_ran_once() {
    # Chats have 8 bodies, and the graphs of each language 11. Release 4 adds six tasks with five each. Release 5 adds two
    # families with eight, two agents with seven, one with one, and two tools of threads. Release 6 adds an agent with five,
    # and release 7 a thread with two tools. Release 9 adds a chat with seven, two graphs with one, and two agents with three.
    local n=$(($1 < 4 ? 30 : $1 < 5 ? 60 : $1 < 6 ? 93 : $1 < 7 ? 98 : $1 < 9 ? 100 : 115)) repeated
    repeated=$(sort "${@:2}" | uniq -d)
    [ -z "$repeated" ] || fail "these bodies ran twice: $repeated"
    [ "$(sort "${@:2}" | wc -l)" -eq $n ] || fail "$n bodies should have run, but these did: $(sort "${@:2}")"
}

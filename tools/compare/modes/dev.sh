#!/usr/bin/env bash
# tools/bench-compare dev
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

time_dev_node() {
    local begin url pid
    begin=$(date +%s%N)
    coproc NODE { TMPDIR=$work exec "$build/holdfastd" --dev --stop-on-eof; }
    pid=$NODE_PID
    read -r url <&"${NODE[0]}" || die 'holdfastd --dev did not start'
    milliseconds "$begin" >>"$work/ready"
    "$build/holdfast" --endpoint "$url" namespace create first >/dev/null
    milliseconds "$begin" >>"$work/written"
    begin=$(date +%s%N)
    kill "$pid"
    wait "$pid"
    milliseconds "$begin" >>"$work/stopped"
}

# print_dev_row TITLE FILE
print_dev_row() {
    printf '| %s | %s ms | %s to %s ms |\n' "$1" "$(median <"$2")" "$(sort -g "$2" | sed -n 1p)" "$(worst <"$2")"
}

run_dev() {
    local round
    describe_machine
    for ((round = 0; round < rounds; round++)); do time_dev_node; done
    printf '\n| a development node, %s runs | median | range |\n| --- | --- | --- |\n' "$rounds"
    print_dev_row 'from the start until it prints its URL' "$work/ready"
    print_dev_row 'from the start until a first write is acknowledged' "$work/written"
    print_dev_row 'from SIGTERM until it has deleted its data' "$work/stopped"
}

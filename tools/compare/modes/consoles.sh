#!/usr/bin/env bash
# tools/bench-compare consoles
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

# shellcheck source=/dev/null
. "$top/tools/compare/modes/turns.sh"

namespaces=10000

# Each namespace has an agent with a task that waits, so the nodes have to rank all of them.
fill_namespaces() {
    local -a request=(curl -sfZ --no-progress-meter --fail-early --unix-socket "$work/holdfast/n1/api.sock" -H 'Content-Type: application/json')
    local all="http://localhost/v1/namespaces/tenant-[1-$namespaces]"
    "${request[@]}" -X PUT -d '{"quotas":{"max_bytes":1000000}}' "$all" >/dev/null || die 'could not create the namespaces'
    "${request[@]}" -d '{"tasks":[{"agent_id":"mailer"}]}' "$all/tasks" >/dev/null || die 'could not create the tasks'
}

open_consoles() {
    NODE_EXTRA_CA_CERTS=$work/ca.pem node "$top/tools/compare/consoles.mjs" "$work/admin.token" "${holdfast_endpoints//http:/https:}" \
        >"$work/consoles.log" 2>&1 &
    holder_pid=$!
    await 'the consoles did not open' "$work/consoles.log" consoles_are updating
}

consoles_are() { [ "$(tail -n 1 "$work/consoles.log")" = "$1" ]; }

# set_consoles paused|updating
set_consoles() {
    consoles_are "$1" || kill -USR2 "$holder_pid"
    await "the consoles were not $1" "$work/consoles.log" consoles_are "$1"
}

close_consoles() {
    kill "$holder_pid"
    wait "$holder_pid" || die "the consoles failed: $(cat "$work/consoles.log")"
    holder_pid=
}

turns_per_second() { load_turns_holdfast | awk '{printf "%.0f", $2}'; }

# Microseconds of processor time that the three nodes use per second, without load.
idle_cost() {
    local before
    before=$(ticks_us 14 "${pids[@]}")
    sleep 10
    echo $((($(ticks_us 14 "${pids[@]}") - before) / 10))
}

# Append "WITHOUT WITH RATIO". Odd rounds begin without consoles and even ones with them, which cancels a drift.
measure_pair() {
    local state
    local -a states=(updating paused)
    local -A rates
    (($1 % 2 == 0)) || states=(paused updating)
    for state in "${states[@]}"; do
        set_consoles "$state"
        rates[$state]=$(turns_per_second)
    done
    local without=${rates[paused]} with=${rates[updating]}
    say "round $1 of $rounds: $without turns/s without consoles, $with with them"
    awk "BEGIN {print $without, $with, $with / $without}" >>"$work/pairs"
}

run_consoles() {
    local row=0 round idle_without idle_with
    [ -d "$top/node_modules/playwright-core" ] || die 'Playwright is missing: run "tools/dev setup --full=default"'
    "$top/tools/build-client"
    archive=none
    make_authority
    choose_ports
    add_row Holdfast holdfast "$build" "$sessions" ''
    fill_holdfast
    start_turns_holdfast
    (umask 077 && "$build/holdfast" -e "$work/holdfast/n1" token create oncall admin >"$work/admin.token" 2>"$work/token.log") ||
        die "could not create a token: $(cat "$work/token.log")"
    fill_namespaces
    bench_turns --duration 1 >/dev/null # Creates the agent.
    open_consoles
    set_consoles paused
    idle_without=$(idle_cost)
    set_consoles updating
    idle_with=$(idle_cost)
    for round in $(seq "$rounds"); do measure_pair "$round"; done
    close_consoles
    describe_machine
    printf '\n| %s namespaces | no console | five consoles | ratio |\n| --- | --- | --- | --- |\n' $namespaces
    printf '| chat turns per second | %.0f | %.0f | %.2f |\n' "$(figure "$work/pairs" 1)" "$(figure "$work/pairs" 2)" "$(figure "$work/pairs" 3)"
    printf '| CPU time of the three nodes without load, per second | %s ms | %s ms | |\n' $((idle_without / 1000)) $((idle_with / 1000))
    printf '\nMedians of %s pairs of rounds of %s s. The consoles send %s.\n' "$rounds" "$seconds" "$(head -n 1 "$work/consoles.log")"
}

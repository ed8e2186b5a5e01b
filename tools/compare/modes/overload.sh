#!/usr/bin/env bash
# Mode "overload" of tools/bench-compare: a chat application on throttled nodes, during a burst above their capacity.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

bench=$top/clients/typescript/bench/overload
latest_start_ms=2000
most_attempts=3
backlog_seconds=4
stored_field=9 # The figure "in the burst: stored".
declare -A capacities=()
declare -A titles=([plain]='without TLS' [tls]='with TLS' [python]='Python workers, without TLS' [python-tls]='Python workers, with TLS')

# start_cluster PART holdfast|earlier: start three empty nodes, and export the environment for their clients. Set
# $programs to the build directory of the nodes.
start_cluster() {
    local tree=$top
    programs=$build
    export CLIENT=$top/clients/typescript
    [ "$2" = holdfast ] || programs=$earlier CLIENT=$work/client tree=$work
    unset HOLDFAST_ENDPOINTS HOLDFAST_NAMESPACE HOLDFAST_CA HOLDFAST_TOKEN WORKER_PYTHON
    [[ $1 != python* ]] || export WORKER_PYTHON=$python PYTHONPATH=$tree/clients/python/src
    authority=
    [[ $1 != *tls && $1 != kill ]] || authority=$work/authority.pem
    daemon=$programs/holdfastd start_fresh holdfast
    export HOLDFAST_ENDPOINTS=$holdfast_endpoints
    [ -n "$authority" ] || return 0
    HOLDFAST_TOKEN=$("$programs/holdfast" -e "$work/holdfast/n1" token create application admin 2>"$work/token.log") ||
        die "no token was created: $(cat "$work/token.log")"
    export HOLDFAST_TOKEN HOLDFAST_CA=$work/ca.pem HOLDFAST_ENDPOINTS=${holdfast_endpoints//http:/https:}
}

# Start a cluster that will be throttled, and set $share to each node's share of a core. Raise the election timeout,
# because a throttled node pauses for longer than the default. Use one API thread: the node has no CPU time for more.
start_small_cluster() {
    HOLDFAST_ELECTION_TIMEOUT=5000 HOLDFAST_API_THREADS=1 HOLDFAST_MEMORY_LIMIT=512M start_cluster "$@"
    share=0.015
    [ -z "$authority" ] || share=0.03
}

node_pids() { (IFS=, && echo "${pids[*]}"); }

# measure_capacity PART: set $capacity to the answers per second that this build sustains when throttled. With an earlier
# build, the first round's value is kept, so that all bursts of both builds have the same load.
measure_capacity() {
    capacity=${capacities[$1]:-}
    [[ -z $earlier || -z $capacity ]] || return 0
    start_small_cluster "$1" holdfast
    capacity=$(node "$bench/capacity.js" "$(node_pids)" $share "${phase_seconds[0]}")
    capacities[$1]=$capacity
    end_nodes KILL 2>/dev/null # Hide the shell's messages about killed jobs.
}

# measure_burst PART holdfast|earlier: run one burst, and save its figures. Repeat the run if a turn started too late.
measure_burst() {
    local attempt figures
    for attempt in $(seq $most_attempts); do
        start_small_cluster "$@"
        "$programs/holdfast" namespace patch default \
            --max-tasks "$(awk "BEGIN {print int($backlog_seconds * $capacity) + 1}")" >/dev/null
        figures=$(node "$bench/burst.js" "$(node_pids)" $share "$programs/holdfast" "$capacity" "$burst" "$settling_seconds" \
            "${phase_seconds[@]:1}")
        end_nodes KILL 2>/dev/null
        say "$1, $2: $figures"
        if awk "{exit \$1 > $latest_start_ms}" <<<"$figures"; then
            echo "$figures $((attempt - 1))" >>"$work/$1-$2.figures"
            return
        fi
        say "this run does not count, because a turn started ${figures%% *} ms late"
    done
    die "in $most_attempts runs, a turn started more than $latest_start_ms ms late: the machine is too busy for this load"
}

# print_figures PART TITLE ROW...: print the table for PART. Each ROW is "TITLE|DECIMAL_PLACES".
print_figures() {
    local row name field=0
    printf '\n| %s | Holdfast |%s\n| --- | --- |%s\n' "$2" "${earlier:+ earlier |}" "${earlier:+ --- |}"
    for row in "${@:3}"; do
        field=$((field + 1))
        printf '| %s |' "${row%|*}"
        for name in holdfast ${earlier:+earlier}; do
            printf ' %s |' "$(median_and_range "$work/$1-$name.figures" $field "${row#*|}")"
        done
        echo
    done
}

print_burst() {
    print_figures "$1" "${titles[$1]}, $burst times the capacity" \
        'latest start of a turn, ms|0' 'load average at the end|1' 'capacity, answers per second|1' \
        {'before the burst','in the burst','after the burst'}': '{asked,stored,answered,timely}'|0' \
        "timely from $settling_seconds s after the burst, %|0" "from the burst's end to the last untimely question, s|0" \
        'errors: '{quota-exceeded,Unavailable,OutcomeUnknown,other}'|0' "OutcomeUnknown, % of the burst's turns|1" \
        {timeouts,connections}' per turn|2' 'locks lost, of 6|0' 'tasks lost|0' 'repeated model calls|0' \
        'commands: '{started,failed}'|0' 'runs repeated for a late start|0'
    [ -z "$earlier" ] || printf '\nQuestions stored in the burst, divided by those of the earlier build: %s.\n' \
        "$(ratio_and_range "$work/$1"-{holdfast,earlier}.figures $stored_field)"
}

# measure_kill holdfast|earlier: kill the leader while $streams streams are open, and save the figures.
measure_kill() {
    local leading figures
    start_cluster kill "$1"
    leading=$(holdfast_endpoints=$HOLDFAST_ENDPOINTS leader)
    figures=$(node "$bench/kill.js" "$(node_pids)" $((leading - 1)) "$streams")
    end_nodes KILL 2>/dev/null
    say "kill, $1: $figures"
    echo "$figures" >>"$work/kill-$1.figures"
}

print_kill() {
    print_figures kill "the leader is killed with $streams streams over TLS" \
        'streams that did not resume within 60 s|0' 'locks lost, of 6|0' 'tasks lost, of 100|0' 'events '{missing,repeated}'|0' \
        'events delivered|0' 'failed appends|0' 'until '{'half of the','all'}' streams have resumed, s|1' \
        'CPU time until then: '{'the two nodes','the clients'}', s|1' 'timeouts|0' 'load average before the kill|1'
    awk '$1 + $2 + $3 + $4 + $5 > 0 {exit 1}' "$work/kill-holdfast.figures" ||
        die 'a stream did not resume, a lock or a task was lost, or an event was missing or repeated'
}

run_overload() {
    local round part name names=(holdfast ${earlier:+earlier})
    [[ ,$parts =~ ^(,(plain|tls|python|python-tls|kill))+$ ]] ||
        die "--parts $parts is not a list of plain, tls, python, python-tls and kill"
    [[ $phases =~ ^[1-9][0-9]*(,[1-9][0-9]*){3}$ ]] || die "--phases $phases is not a list of four positive integers"
    [ "${earlier:+set}" = "${earlier_client:+set}" ] || die '"overload" takes --earlier and --earlier-client together'
    [[ -z $earlier || -x $earlier/holdfast ]] || die "$earlier/holdfast does not exist"
    IFS=, read -ra phase_seconds <<<"$phases"
    settling_seconds=$((phase_seconds[3] < 60 ? phase_seconds[3] / 2 : 30))
    [[ $parts != *python* || -n $python ]] || install_python_packages
    install_client
    if [ -n "$earlier" ]; then
        build_earlier_client
        [[ $parts != *python* ]] || git -C "$top" archive "$earlier_client" clients/python/src | tar -x -C "$work"
    fi
    "$build/holdfast" tls new "$work/authority.pem" >/dev/null
    "$build/holdfast" tls ca "$work/authority.pem" >"$work/ca.pem"
    describe_machine
    describe_node
    for round in $(seq "$rounds"); do
        say "round $round of $rounds"
        for part in ${parts//,/ }; do
            [ "$part" = kill ] || measure_capacity "$part"
            for name in "${names[@]}"; do
                if [ "$part" = kill ]; then measure_kill "$name"; else measure_burst "$part" "$name"; fi
            done
        done
        names=("${names[@]:1}" "${names[0]}")
    done
    for part in ${parts//,/ }; do [ "$part" = kill ] || print_burst "$part"; done
    [[ $parts != *kill* ]] || print_kill
    printf '\nMedians and ranges of %s rounds, each on empty nodes.\n' "$rounds"
}

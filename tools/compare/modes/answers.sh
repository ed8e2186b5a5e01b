#!/usr/bin/env bash
# Mode "answers" of tools/bench-compare: latency and cost of many model answers that stream at once, compared with Redis.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

bench=$top/clients/typescript/bench/answers
rows=('frames of the median answer, of 160' 'frames of the worst answer' 'lag, median, ms' 'lag, p99, ms'
    'time to the first token, median, ms' 'its stages, means: from the question to the handler, ms' 'reading the history, ms'
    'from the model to the follower, ms' 'time to the stored answer, median, ms' 'connections that the worker opened'
    'requests that failed or timed out' 'CPU time per answer: servers, us' 'worker, us' 'followers, us' 'total, us'
    'peak memory: servers, MiB' 'worker, MiB' 'reconnections of followers')
redis_persists=no
most_python_answers=1000 # Python is not measured with more answers: producing their tokens saturates its one process.

# measure_answers NAME COUNT SYSTEM ADDRESS STREAM_URLS WORKER_COMMAND...: measure one round, then stop the servers.
measure_answers() {
    local file=$work/$1-$2.figures servers=("${pids[@]}" ${redis_pid:+"$redis_pid"} "${replica_pids[@]}")
    ARRIVAL_MS=$((1000 * seconds)) HEARTBEAT_MS=$heartbeat_ms \
        node "$bench/measure.js" "$3" "$4" "$5" "$(IFS=, && echo "${servers[*]}")" "$2" "${@:6}" >>"$file"
    say "$1, $2 answers: $(tail -n 1 "$file")"
    end_nodes KILL 2>/dev/null # Hide the shell's messages about killed jobs.
    end_redis
}

# measure_holdfast NAME COUNT WORKER_COMMAND...: measure one round of COUNT answers on a new cluster.
measure_holdfast() {
    start_fresh holdfast
    measure_answers "$1" "$2" holdfast "$holdfast_endpoints" "$holdfast_endpoints" "${@:3}"
}

measure_node() { measure_holdfast node "$1" node "$bench/worker.js" holdfast; }

measure_earlier_node() {
    daemon=${earlier:-$build}/holdfastd WORKER_CLIENT=$work/client measure_holdfast earlier_node "$1" node "$bench/worker.js" holdfast
}

# measure_python COUNT [NAME TREE]: measure one round with a Python worker, using the client in the source tree TREE.
measure_python() {
    [ "$1" -le $most_python_answers ] || return 0
    PYTHONPATH=${3:-$top}/clients/python/src measure_holdfast "${2:-python}" "$1" "$python" "$top/clients/python/bench/answers.py"
}

measure_earlier_python() {
    [ -d "$work/clients/python" ] || git -C "$top" archive "$earlier_client" clients/python/src | tar -x -C "$work"
    daemon=${earlier:-$build}/holdfastd measure_python "$1" earlier_python "$work"
}

measure_redis() {
    local url gateway_port
    start_redis
    start_replicas
    take_port gateway_port
    url=redis://127.0.0.1:$redis_port
    node "$bench/gateway.js" "$url" "$gateway_port" 2>"$work/gateway.log" &
    pids=($!)
    await 'the gateway did not start' "$work/gateway.log" curl -sf "http://127.0.0.1:$gateway_port/"
    measure_answers redis "$1" redis "$url" "http://127.0.0.1:$gateway_port" node "$bench/worker.js" redis
    rm -r "$work/redis" "$work"/replica[01]
}

print_answers() {
    local row name ours theirs
    printf '\n| %s answers, asked within %s s |%s Holdfast, Node.js | Holdfast, Python | Redis, Node.js | Holdfast / Redis, Node.js |\n' \
        "$1" "$seconds" "${earlier_client:+ earlier, Node.js | earlier, Python |}"
    echo "| --- |${earlier_client:+ --- | --- |} --- | --- | --- | --- |"
    for row in "${!rows[@]}"; do
        printf '| %s |' "${rows[row]}"
        for name in ${earlier_client:+earlier_node earlier_python} node python redis; do
            printf ' %s |' "$([ ! -s "$work/$name-$1.figures" ] || median_and_range "$work/$name-$1.figures" $((row + 1)))"
        done
        ours=$(figure "$work/node-$1.figures" $((row + 1)))
        theirs=$(figure "$work/redis-$1.figures" $((row + 1)))
        printf ' %s |\n' "$([[ -z $ours || ${theirs:-0} = 0 ]] || ratio "$ours" "$theirs" 2)"
    done
}

run_answers() {
    local round count part
    [[ $answers =~ ^[1-9][0-9]*(,[1-9][0-9]*)*$ ]] || die "--answers $answers is not a list of positive integers"
    [[ ,$parts =~ ^(,(node|python|redis))+$ ]] || die "--parts $parts is not a list of node, python and redis"
    [[ $parts != *redis* ]] || command -v redis-server >/dev/null || die 'redis-server is missing (apt-get install redis-server)'
    [[ $parts != *python* || -n $python ]] || install_python_packages
    install_client "$bench/.."
    [[ -z $earlier_client || $parts != *node* ]] || build_earlier_client
    describe_machine
    describe_node
    for round in $(seq "$rounds"); do
        say "round $round of $rounds"
        for count in ${answers//,/ }; do
            for part in ${parts//,/ }; do
                [[ -z $earlier_client || $part = redis ]] || "measure_earlier_$part" "$count"
                "measure_$part" "$count"
            done
        done
    done
    for count in ${answers//,/ }; do print_answers "$count"; done
    printf '\nMedians and ranges of %s rounds. An answer has 400 tokens in 8 s. Redis has two replicas, a gateway and no persistence.\n' "$rounds"
}

#!/usr/bin/env bash
# Mode "integrations" of tools/bench-compare: the cost of the integrations' calls, compared with the stores that they replace.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

run_integrations() {
    local -a earlier_arguments=()
    [[ ,$parts =~ ^(,(saver|store|express|agents|ai|json|asyncio))+$ ]] ||
        die "--parts $parts is not a list of saver, store, express, agents, ai, json and asyncio"
    [[ $scales =~ ^[1-9][0-9]*(,[1-9][0-9]*)*$ ]] || die "--scales $scales is not a list of positive integers"
    [ "${earlier:+set}" = "${earlier_client:+set}" ] || die '--earlier and --earlier-client must be given together'
    command -v redis-server >/dev/null || die 'redis-server is missing (apt-get install redis-server)'
    [ -n "$python" ] || install_python_packages
    install_client
    describe_machine
    describe_node
    if [ -n "$earlier" ]; then
        combine_earlier_clients
        start_earlier_nodes
        earlier_arguments=("$earlier_follower_port ${earlier_pids[*]}" "$work/clients")
    fi
    start_postgres
    start_standby
    start_redis
    start_replicas
    start_fresh holdfast
    "$build/holdfast-bench" --print-text >"$work/text"
    echo "PostgreSQL $(postgres_version) with a synchronous standby. Redis with two replicas; each syncs every write."
    # Two of three clients use a follower.
    "$python" "$top/clients/python/bench/integrations.py" "$parts" "$scales" "$rounds" "$work/text" "$(follower_port) ${pids[*]}" \
        "$postgres_port $postgres_pid $standby_pid" "$redis_port $redis_pid ${replica_pids[*]}" "${earlier_arguments[@]}"
}

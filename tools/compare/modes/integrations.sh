#!/usr/bin/env bash
# Mode "integrations" of tools/bench-compare: the cost of the integrations' calls, compared with the stores that they replace.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

run_integrations() {
    local follower
    [[ ,$parts =~ ^(,(saver|store|express|agents|ai|json))+$ ]] ||
        die "--parts $parts is not a list of saver, store, express, agents, ai and json"
    [[ $scales =~ ^[1-9][0-9]*(,[1-9][0-9]*)*$ ]] || die "--scales $scales is not a list of positive integers"
    command -v redis-server >/dev/null || die 'redis-server is missing (apt-get install redis-server)'
    [ -n "$python" ] || install_python_packages
    install_client
    describe_machine
    describe_node
    start_postgres
    start_standby
    start_redis
    start_replicas
    start_fresh holdfast
    follower=$(($(leader) % 3 + 1)) # Two of three clients use a follower.
    echo "PostgreSQL $(postgres_version) with a synchronous standby. Redis with two replicas; each syncs every write."
    PYTHONPATH=$top/clients/python/src "$python" "$top/clients/python/bench/integrations.py" "$parts" "$scales" "$rounds" \
        "${api[follower]} ${pids[*]}" "$postgres_port $postgres_pid $standby_pid" "$redis_port $redis_pid ${replica_pids[*]}"
}

#!/usr/bin/env bash
# For tools/bench-compare: a Redis server.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

start_redis() {
    take_port redis_port
    mkdir "$work/redis"
    redis-server --port "$redis_port" --bind 127.0.0.1 --dir "$work/redis" --save '' --appendonly "${redis_persists:-yes}" \
        --appendfsync always --repl-diskless-sync-delay 0 >"$work/redis.log" &
    redis_pid=$!
    await 'Redis did not start' "$work/redis.log" redis-cli -p "$redis_port" ping
}

# Start two replicas of the server.
start_replicas() {
    local i port
    for i in 0 1; do
        take_port port
        replica_ports[i]=$port
        mkdir "$work/replica$i"
        redis-server --port "$port" --bind 127.0.0.1 --dir "$work/replica$i" --save '' --appendonly "${redis_persists:-yes}" \
            --appendfsync always --replicaof 127.0.0.1 "$redis_port" >"$work/replica$i.log" &
        replica_pids+=($!)
        await 'a replica did not follow' "$work/replica$i.log" replica_follows "$port"
    done
}
replica_follows() { redis-cli -p "$1" info replication | grep -q '^master_link_status:up'; }

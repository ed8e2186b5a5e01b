#!/usr/bin/env bash
# For tools/bench-compare: a Redis server.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

start_redis() {
    take_port redis_port
    mkdir "$work/redis"
    redis-server --port "$redis_port" --bind 127.0.0.1 --dir "$work/redis" --save '' --appendonly yes \
        --appendfsync always >"$work/redis.log" &
    redis_pid=$!
    await 'Redis did not start' "$work/redis.log" redis-cli -p "$redis_port" ping
}

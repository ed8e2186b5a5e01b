#!/usr/bin/env bash
# For tools/bench-compare: start three nodes, and stop all started processes on exit.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

work=$(mktemp -d "$parent/bench-compare-XXXXXX")
declare -a pids=() earlier_pids=() api=() peer=()
system=
daemon= # The holdfastd to run. If empty, the one from --build.
postgres_pid=
standby_pid=
redis_pid=
replica_pids=()
holder_pid=
rgw_pid=
groups=() # Control groups of the nodes.

end_nodes() {
    local pid
    for pid in "${pids[@]}"; do kill "-$1" "$pid" 2>/dev/null || true; done
    for pid in "${pids[@]}"; do wait "$pid" 2>/dev/null || true; done
    pids=()
    [ ${#groups[@]} -eq 0 ] || rmdir "${groups[@]}"
    groups=()
}
end_postgres() {
    if [ -n "$postgres_pid" ]; then
        kill -INT "$postgres_pid" 2>/dev/null || true
        wait "$postgres_pid" 2>/dev/null || true
        postgres_pid=
    fi
    if [ -n "$standby_pid" ]; then
        kill -INT "$standby_pid" 2>/dev/null || true
        wait "$standby_pid" 2>/dev/null || true
        standby_pid=
    fi
}
end_redis() {
    local pid
    for pid in "${replica_pids[@]}"; do
        kill "$pid" 2>/dev/null || true
        wait "$pid" 2>/dev/null || true
    done
    replica_pids=()
    if [ -n "$redis_pid" ]; then
        kill "$redis_pid" 2>/dev/null || true
        wait "$redis_pid" 2>/dev/null || true
        redis_pid=
    fi
}
end_streams() {
    if [ -n "$holder_pid" ]; then
        kill -KILL "$holder_pid" 2>/dev/null || true
        wait "$holder_pid" 2>/dev/null || true
        holder_pid=
    fi
}
end_rgw() {
    if [ -n "$rgw_pid" ]; then
        kill "$rgw_pid" 2>/dev/null || true
        wait "$rgw_pid" 2>/dev/null || true
        rgw_pid=
    fi
}
clean_up() {
    end_streams
    pids+=("${earlier_pids[@]}")
    end_nodes KILL
    end_postgres
    end_redis
    end_rgw
    rm -rf "$work"
}
trap clean_up EXIT
trap 'exit 1' INT TERM

# run_package NAME FLAG...: run a mode that is implemented as a Python package in tools/compare.
run_package() {
    PYTHONPATH=$top/tools/compare setsid python3 -BPu -m "$1" --build "$build" --work "$work" "${@:2}" &
    pids=($!)
    trap 'end_nodes TERM; exit 1' HUP INT TERM # On SIGTERM, the package stops its servers and cleans up.
    wait $!
    pids=()
}

# await WHAT LOG COMMAND...: retry the command until it succeeds. After 60 s, abort and print the tail of LOG.
await() {
    local what=$1 log=$2 begin=$SECONDS
    shift 2
    until "$@" >/dev/null 2>&1; do
        [ $((SECONDS - begin)) -le 60 ] || die "$what within 60 s: $(tail -n 3 "$log")"
        sleep 0.1
    done
}

# shellcheck source=/dev/null
. "$top/tools/free-ports.sh"

choose_ports() {
    local node
    for node in 1 2 3; do
        take_port "api[$node]"
        take_port "peer[$node]"
    done
    holdfast_endpoints=http://127.0.0.1:${api[1]},http://127.0.0.1:${api[2]},http://127.0.0.1:${api[3]}
    etcd_endpoints=${holdfast_endpoints//http:\/\//}
}

start_holdfast_node() {
    "${daemon:-$build/holdfastd}" --name "n$1" --data-dir "$work/holdfast/n$1" \
        --api-address "127.0.0.1:${api[$1]}" --peer-address "127.0.0.1:${peer[$1]}" \
        --transfer-rate "$transfer_rate" --archive "${archive:-local}" ${mirror:+--mirror "$mirror"} \
        ${authority:+--authority "$authority"} \
        --initial-cluster "n1=127.0.0.1:${peer[1]},n2=127.0.0.1:${peer[2]},n3=127.0.0.1:${peer[3]}" \
        2>>"$work/n$1.log" &
    pids[$1]=$!
}

start_etcd_node() {
    local client=http://127.0.0.1:${api[$1]} own=http://127.0.0.1:${peer[$1]}
    etcd --name "n$1" --data-dir "$work/etcd/n$1" --listen-client-urls "$client" \
        --advertise-client-urls "$client" --listen-peer-urls "$own" \
        --initial-advertise-peer-urls "$own" --initial-cluster \
        "n1=http://127.0.0.1:${peer[1]},n2=http://127.0.0.1:${peer[2]},n3=http://127.0.0.1:${peer[3]}" \
        >>"$work/n$1.log" 2>&1 &
    pids[$1]=$!
}

start_floor_node() {
    [ "$1" -eq 1 ] || wait_ready 1
    "$build/tools/compare/bench-floor" "$1" "$work/floor/n$1" "${api[$1]}" "${peer[1]}" 2>>"$work/n$1.log" &
    pids[$1]=$!
}

node_is_ready() {
    case $system in
    holdfast | floor) curl -sf -m 2 -o /dev/null "http://127.0.0.1:${api[$1]}/readyz" ;;
    restate) curl -sf -m 2 -o /dev/null "http://127.0.0.1:${api[$1]}/restate/health" ;;
    etcd) curl -sf -m 2 "http://127.0.0.1:${api[$1]}/health" 2>/dev/null | grep -q '"health":"true"' ;;
    esac
}

# Wait until node $1 is ready.
wait_ready() {
    local begin=$SECONDS
    until node_is_ready "$1"; do
        if ! kill -0 "${pids[$1]}" 2>/dev/null; then
            tail -n 20 "$work/n$1.log" >&2
            die "node n$1 of $system stopped"
        fi
        if [ $((SECONDS - begin)) -gt 30 ]; then
            curl -s -m 2 "http://127.0.0.1:${api[$1]}/readyz" >&2 || true
            die "node n$1 of $system was not ready within 30 s"
        fi
        sleep 0.02
    done
}

# Start three nodes of system $1, on their existing data if there is any.
start_nodes() {
    local node
    system=$1
    mkdir -p "$work/$system"
    for node in 1 2 3; do "start_${system}_node" "$node"; done
    for node in 1 2 3; do wait_ready "$node"; done
}

# Start three empty nodes of system $1 on new ports.
start_fresh() {
    rm -rf "${work:?}/$1"
    choose_ports
    start_nodes "$1"
    sleep 1 # Keep the remaining startup work out of the measurement.
    # A cluster with an authority key requires tokens by default. Allow anonymous access: tokens are not measured here.
    if [ "$1" = holdfast ] && [ -n "$authority" ]; then
        curl -sf --unix-socket "$work/holdfast/n1/api.sock" -X PUT -H 'Content-Type: application/json' \
            -d '{"rights":["admin"]}' http://localhost/v1/tokens/anonymous >/dev/null
    fi
}

# Start three nodes of --earlier that run until the end, beside those of a later start_fresh.
start_earlier_nodes() {
    mkdir "$work/earlier"
    work=$work/earlier daemon=$earlier/holdfastd start_fresh holdfast
    earlier_endpoints=$holdfast_endpoints earlier_follower_port=$(follower_port) earlier_pids=("${pids[@]}")
    pids=()
}

current_term() { "$build/holdfast" -e "$holdfast_endpoints" status -o json | sed -n 's/.*"term": *\([0-9]*\).*/\1/p'; }

# Print the number of the leader, from 1 to 3.
leader() {
    local name
    case $system in
    holdfast)
        name=$("$build/holdfast" -e "$holdfast_endpoints" status -o json |
            sed -n 's/.*"leader": *"n\([123]\)".*/\1/p')
        ;;
    etcd)
        # The output's columns are: ENDPOINT, ID, VERSION, SIZE, IS LEADER, ...
        name=$(etcdctl --endpoints="$etcd_endpoints" endpoint status -w simple 2>/dev/null |
            awk -F', ' '$5 == "true" {print NR; exit}')
        ;;
    floor) name=1 ;;
    esac
    [[ $name =~ ^[123]$ ]] || die "$system has no leader"
    echo "$name"
}

follower_port() { echo "${api[$(leader) % 3 + 1]}"; }

open_connections() { curl -sf -m 5 "http://127.0.0.1:${api[1]}/metrics" | sed -n 's/^holdfast_http_connections \([0-9]*\)$/\1/p'; }

has_no_streams() { [ "$(open_connections)" -lt 100 ]; }

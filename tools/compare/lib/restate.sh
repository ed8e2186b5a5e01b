#!/usr/bin/env bash
# For tools/bench-compare: three nodes of Restate, which store each log record on two disks. $restate_server is the program.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

start_restate_node() {
    take_port "restate_admin[$1]"
    cat >"$work/restate/n$1.toml" <<END
node-name = "n$1"
base-dir = "$work/restate"
auto-provision = $([ "$1" = 1 ] && echo true || echo false)
default-replication = 2
disable-telemetry = true
listen-mode = "tcp"
advertised-host = "127.0.0.1"
bind-address = "127.0.0.1:${peer[$1]}"
[metadata-client]
addresses = ["http://127.0.0.1:${peer[1]}", "http://127.0.0.1:${peer[2]}", "http://127.0.0.1:${peer[3]}"]
[admin]
bind-address = "127.0.0.1:${restate_admin[$1]}"
[ingress]
bind-address = "127.0.0.1:${api[$1]}"
END
    # Clear the environment, because its variables would override the configuration file. Also keep Restate's AWS client
    # from contacting a metadata service.
    env -i AWS_EC2_METADATA_DISABLED=true "$restate_server" --no-logo --config-file "$work/restate/n$1.toml" \
        >>"$work/n$1.log" 2>&1 &
    pids[$1]=$!
}

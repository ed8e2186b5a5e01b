#!/usr/bin/env bash
# tools/bench-compare checkpoints
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

client=$top/clients/python

run_checkpoints() {
    [ -n "$python" ] || install_python_packages
    start_postgres
    start_standby
    start_fresh holdfast
    describe_machine
    echo "$("$python" --version), PostgreSQL $(postgres_version), load average $(cut -d' ' -f1 /proc/loadavg) at the start."
    PYTHONPATH=$client/src "$python" "$client/bench/checkpoints.py" "$holdfast_endpoints" \
        "$work/holdfast/n1/state/data.mdb" "postgres://bench@127.0.0.1:$postgres_port/postgres" "$rounds"
}

#!/usr/bin/env bash
# Mode "search" of tools/bench-compare: speed and cost of semantic search, compared with PostgreSQL and pgvector.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

# Install PostgreSQL with pgvector from conda-forge, because Debian 12 has no pgvector.
install_pgvector() {
    postgres_bin=$top/build-pgvector/bin
    [ ! -e "$top/build-pgvector/share/extension/vector.control" ] || return 0
    command -v micromamba >/dev/null || die 'micromamba is missing; it installs PostgreSQL with pgvector from conda-forge'
    micromamba create -q -y -p "$top/build-pgvector" --override-channels -c conda-forge postgresql=18 pgvector >&2
}

run_search() {
    local program=$top/clients/python/bench
    [[ ,$parts =~ ^(,(stores|costs|chats))+$ ]] || die "--parts $parts is not a list of stores, costs and chats"
    [ -n "$python" ] || install_python_packages
    export PYTHONPATH=$top/clients/python/src OPENBLAS_NUM_THREADS=1
    describe_machine
    start_fresh holdfast
    if [[ ,$parts, == *,stores,* ]]; then
        install_pgvector
        start_postgres
        echo "PostgreSQL $(postgres_version)."
        "$python" "$program/search.py" "$holdfast_endpoints" "${pids[*]}" \
            "postgres://bench@127.0.0.1:$postgres_port/postgres" "$(head -n 1 "$work/postgres/data/postmaster.pid")" "$rounds" "$items"
    fi
    [[ ,$parts, != *,costs,* ]] ||
        "$python" "$program/search_costs.py" "127.0.0.1:${api[1]}" "${pids[1]}" "$build/holdfast-bench" "$rounds" "$items" "$seconds"
    if [[ ,$parts, == *,chats,* ]]; then
        "$top/tools/build-client"
        node "$top/clients/typescript/bench/chat-search.js" "$holdfast_endpoints" "$rounds" "$items"
    fi
}

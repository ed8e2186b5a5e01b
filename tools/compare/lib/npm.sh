#!/usr/bin/env bash
# For tools/bench-compare: the TypeScript client, and other systems' packages from npm.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

# Build the client, and install the npm packages of the directories $@. Skip install scripts: one of them sends
# telemetry.
install_client() {
    local package
    command -v npm >/dev/null || die 'npm is missing (apt-get install npm)'
    for package in "$top/clients/typescript" "$@"; do
        [ "$package/node_modules/.package-lock.json" -nt "$package/package-lock.json" ] ||
            (cd "$package" && npm ci --ignore-scripts --no-audit --no-fund >&2)
    done
    "$top/tools/build-client"
}

# Extract the TypeScript client of the commit --earlier-client to $work/client, and compile it.
build_earlier_client() {
    mkdir "$work/client"
    git -C "$top" archive "$earlier_client:clients/typescript" | tar -x -C "$work/client" ||
        die "--earlier-client $earlier_client is not a commit with a TypeScript client"
    ln -s "$top/clients/typescript/node_modules" "$work/client/node_modules"
    "$top/clients/typescript/node_modules/.bin/tsc" --project "$work/client" --noCheck --noResolve --declaration false >&2
}

# Make $work/clients a copy of the clients of --earlier-client that has the current benchmarks. Each benchmark loads the
# client beside it.
combine_earlier_clients() {
    build_earlier_client
    git -C "$top" archive "$earlier_client" clients/python/src | tar -x -C "$work"
    mv "$work/client" "$work/clients/typescript"
    rm -rf "$work/clients/typescript/bench"
    (cd "$top" && find clients/{python,typescript}/bench -name node_modules -prune -o -type f -exec cp --parents -t "$work" {} +)
}

# package_version DIRECTORY DEPENDENCY: print the version of DEPENDENCY that DIRECTORY/package.json requires.
package_version() { node -p 'require(process.argv[1]).dependencies[process.argv[2]]' "$1/package.json" "$2"; }

describe_node() { echo "Node.js $(node --version), load average $(cut -d' ' -f1 /proc/loadavg) at the start."; }

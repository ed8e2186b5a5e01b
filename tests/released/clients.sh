#!/usr/bin/env bash
# What test_clients, test_clients_full and test_programs share: they check out the released client libraries from the Git
# history, and run their test files against the current nodes. Sourced, not run.
# shellcheck disable=SC2154 # tests/lib/shell/common sets the variables.

# shellcheck source=/dev/null
. "$(dirname "${BASH_SOURCE[0]}")/../lib/shell/common"

first_with_clients=3
commits=() # The tested releases. Each is checked out in $work/COMMIT.
failed_files=()
omitted=$(<"$top/tests/released/omitted")

# correct_tests DIR: remove races and outdated limits from a release's tests. Its libraries are not changed.
correct_tests() {
    local file
    # This case starts no node. It counts errors exactly, and a pause of 2 s on a busy machine adds one.
    sed -i "s/^test('rule 14: the client prints nothing/test.skip('rule 14: the client prints nothing/" \
        "$1/clients/typescript/test/calls.test.js"
    # These cases fill a task up to its limit of records, which feature level 5 has doubled.
    [ ! -e "$1/clients/python/tests/full/test_steps.py" ] ||
        sed -i -E 's/range\(2000\)/range(4000)/; s/\(2000, 2\)/(4000, 2)/; s/i < 1999/i < 3999/; s/2000, 1999/4000, 3999/' \
            "$1/clients/python/tests/full/test_steps.py" "$1/clients/typescript/test/full/steps.test.js"
    # These servers share a process with their client: see KEEP_IDLE in clients/typescript/test/lib/cluster.js.
    for file in "$1"/clients/typescript/test/{calls.test,full/ai-express.test,lib/{ag-ui,ai-chat,example}}.js; do
        [ ! -e "$file" ] || sed -i -E 's/createServer\(([a-z(])/createServer({ keepAliveTimeout: 0 }, \1/' "$file"
    done
    # The examples of several releases may start at the same time, so each searches for free ports in its own range.
    [ ! -e "$1/tools/run-example" ] ||
        sed -i "s/^choose_ports 7580/choose_ports $((7584 - 300 * ${#commits[@]}))/" "$1/tools/run-example"
    file=$1/clients/typescript/test/full/sleep.test.js
    [ ! -e "$file" ] || sed -i "s/choose_ports 7582/choose_ports $((7586 - 300 * ${#commits[@]}))/" "$file"
    # A task group can cancel this test's simulated crash before a thread starts it, and the test then hangs.
    file=$1/clients/python/tests/full/test_step_property.py
    [ ! -e "$file" ] ||
        sed -i 's/asyncio.to_thread(function)/asyncio.shield(asyncio.get_running_loop().run_in_executor(None, function))/' "$file"
}

# prepare_libraries DIR
prepare_libraries() {
    (cd "$1/clients/typescript" && node scripts/build.js --noCheck --noResolve) # As in tools/build-client.
}

# is_expected_failure COMMIT/FILE
is_expected_failure() { false; }

# check_out COMMIT DIR: it uses the packages that are installed for the current version.
check_out() {
    local packages
    mkdir "$2"
    git -C "$top" archive "$1" | tar -x -C "$2"
    for packages in build-python node_modules clients/typescript/{,test/ai-versions/}node_modules; do
        [[ ! -d $top/$packages || ! -d $(dirname "$2/$packages") ]] || ln -s "$top/$packages" "$2/$packages"
    done
    # The example's tests require this directory. It is not a link, because they install the released library in it.
    mkdir -p "$2/examples/chat/node_modules"
    # Some tests read earlier releases from the history, and use the programs that the other tests have built from it.
    git init -q "$2"
    (cd "$top" && realpath "$(git rev-parse --git-path objects)") >"$2/.git/objects/info/alternates"
    git -C "$2" update-ref HEAD "$1" # A test installs the library from a Git URL.
    [ ! -e "$2/tests/released/build" ] || printf '#!/bin/bash\nexec %q "$@"\n' "$top/tests/released/build" >"$2/tests/released/build"
    correct_tests "$2"
    prepare_libraries "$2"
}

# begin_clients_test NAME FORMAT: begin_test, and check out the releases. FORMAT selects one, unless it is empty.
begin_clients_test() {
    local commit format
    need clients git node "$top/build-python/bin/pytest" "$top/clients/typescript/node_modules/.bin/tsc"
    max_jobs=${CLUSTER_JOBS:-$((2 * $(nproc)))}
    [[ $max_jobs =~ ^[1-9][0-9]*$ ]] || fail "CLUSTER_JOBS must be a positive number, not \"$max_jobs\""
    begin_test "$1"
    export HOLDFASTD=$build/holdfastd HOLDFAST_CLOCK_SHIFT=$build/tests/lib/faults/clock_shift.so
    export PYTEST_DISABLE_PLUGIN_AUTOLOAD=1 # The plugins of other tools take longer to load than most files to run.
    select_formats $first_with_clients "$2"
    for format in "${formats[@]}"; do
        commit=$(released_commit "$format" | cut -c 1-12)
        git -C "$top" cat-file -e "$commit^{commit}" || not_run "the Git history does not contain $commit"
        check_out "$commit" "$work/$commit"
        commits+=("$commit")
    done
}

# reason_to_omit FILE: prints why that released test is not run, or fails if it is run.
reason_to_omit() {
    awk -v file="$1" '$1 == file { sub(/^[^ ]+ +/, ""); print; found = 1 } END { exit !found }' <<<"$omitted"
}

# run_file COMMIT FILE: with the runner of its release. The output goes to FILE.log.
run_file() {
    local runner='node-test'
    [[ $2 != *.py ]] || runner=python-test
    [[ $2 != */full/* ]] || PATH=${NEWER_NODE_PATH:-$PATH} # For the frameworks that need it.
    # Released tests use the global "crypto", which Node.js 18 has only with this flag.
    [[ $(node --version) != v18.* ]] || export NODE_OPTIONS="${NODE_OPTIONS:-} --experimental-global-webcrypto"
    "$work/$1/tests/lib/shell/$runner" "$work/$1/$2" >"$work/$1/$2.log" 2>&1
}

# Report the files that have ended.
collect() {
    local name
    for name in "${!spawned[@]}"; do
        ! is_running "$name" || continue
        if end "$name" KILL; then # The signal is for any node that it has left behind.
            pass "${name/\//: }"
        elif is_expected_failure "$name"; then
            pass "${name/\//: }, with the exceptions above"
        else
            failed_files+=("$name")
            printf '[  ERROR   ] --- %s failed:\n%s\n' "${name/\//: }" "$(tail -n 40 "$work/$name.log")" >&2
        fi
    done
}

# wait_for_fewer COUNT: until fewer files than that are running.
wait_for_fewer() {
    while collect && [ ${#spawned[@]} -ge "$1" ]; do
        sleep 0.1 # Before looking again. The runners limit the time of a file.
    done
}

# run_files TIERS PATTERN: run the files of the tiers "default" or "full" that match, each once, and fail if any failed.
run_files() {
    local commit file tier reason n_files=0
    for commit in "${commits[@]}"; do
        while read -r file; do
            tier=default
            [[ $file != */full/* ]] || tier=full
            [[ $1 == *"$tier"* && $file =~ $2 ]] || continue
            if reason=$(reason_to_omit "$file"); then
                echo "omitted: $commit: $file $reason"
                continue
            fi
            wait_for_fewer "$max_jobs"
            spawn "$commit/$file" run_file "$commit" "$file"
            n_files=$((n_files + 1))
        done < <(grep -oE 'clients/\S+\.(py|js)' "$work/$commit/clients/Makefile.inc")
    done
    wait_for_fewer 1
    [ "$n_files" -gt 0 ] || fail "no released test matches $2"
    [ ${#failed_files[@]} -eq 0 ] || fail "${#failed_files[@]} of $n_files files failed: ${failed_files[*]}"
}

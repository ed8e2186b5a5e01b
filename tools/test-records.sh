#!/usr/bin/env bash
# The parts of "tools/dev test --full", and the record of those that have passed or failed on a commit. Sourced, not run.
# shellcheck disable=SC2034,SC2154 # The scripts set $top, and use the other variables.

all_parts='default sanitizers races lint distcheck sim mutations fuzz deploy faults clients interop manual'
commit=  # The commit under test. Set by open_record.
pending= # While a run is recorded: a directory with a subdirectory per part, and in it a file per check yet to pass.

# The directory of results. Its files are append-only, with lines "PART passed COMMIT" and "PART failed NAME". A file is
# named after either a commit or a hash of the source files. The hash omits the paths that the file's parts ignore, so a
# pass recorded under it holds for every commit that differs only in those paths. The patterns below list the ignored
# paths rather than the relevant ones, so that forgetting a path only causes an unnecessary run.
records=
declare -A file_of=() # For each part, the name of the file that records its passes.

# The patterns of the paths that the hashes omit. All hashes omit Markdown: some tests read it, but CI runs those tests
# on the release's own commit.
# docs/compatibility.md lists the releases to test, so it is never ignored.
ignored_by_all='.*\.md$|tests/(manual|deploy|interop)/|tools/release$|tools/compare/(modes|lib|report|turns)/'
ignored_by_all+='|tools/compare/bench-(compare|recovery)$|tests/unit/tools/(test_bench_all$|bench_outputs/)'
ignored_by_core='(clients/(typescript|python/(src|tests))|examples|tests/console)/|clients/Makefile\.inc$'
ignored_by_clients='tests/(unit|sim|fuzz|faults|cluster)/'
never_ignored=(docs/compatibility.md clients/python/tests/launcher.py)

core_parts='sanitizers races sim mutations fuzz'
# These parts read no Markdown, so their failures are recorded under the hash, like their passes. Failures of other
# parts are recorded under the commit, because a change to Markdown alone may fix them, and would not change the hash.
parts_without_pages='races sim mutations fuzz'

# Run git in this clone. safe.directory is needed because root may run the tests in another user's clone.
git_here() { git -c safe.directory='*' --no-optional-locks -C "$top" "$@"; }

# Print the id of HEAD. Fails if there are uncommitted changes or untracked files.
clean_commit() {
    local changes
    [ -e "$top/.git" ] && changes=$(git_here status --porcelain --untracked-files=normal) && [ -z "$changes" ] &&
        git_here rev-parse --verify -q HEAD
}

# share_record PARTS [PATTERN]: set file_of for these parts to a name with a hash of the commit's files. The hash omits
# the paths that match PATTERN or ignored_by_all, except those in never_ignored.
share_record() {
    local part hash
    hash=$({
        git_here ls-tree -r "$commit" | grep -vE $'\t'"($ignored_by_all${2:+|$2})"
        git_here ls-tree "$commit" "${never_ignored[@]}"
    } | git_here hash-object --stdin)
    for part in $1; do file_of[$part]=paths-$hash; done
}

# Set $commit, $records and file_of for HEAD. Fails if there are uncommitted changes. The records are in Git's directory,
# so that they survive "tools/dev clean".
open_record() {
    commit=$(clean_commit) || return 1
    records=$(cd "$top" && realpath "$(git_here rev-parse --git-common-dir)")/holdfast-tests
    share_record "$core_parts" "$ignored_by_core"
    share_record 'default faults'
    share_record clients "$ignored_by_clients"
}

# passes_of PART, failures_of PART: print the path of the file that records the part's passes or failures.
passes_of() { echo "$records/${file_of[$1]:-$commit}"; }
failures_of() { if [[ " $parts_without_pages " == *" $1 "* ]]; then passes_of "$1"; else echo "$records/$commit"; fi; }

# passed_on PART: print the commit of the part's last pass that is valid for the current commit, if any.
passed_on() { grep -s "^$1 passed " "$(passes_of "$1")" | tail -n 1 | cut -d ' ' -f 3 || true; }

# status_of PART: "failed", "passed" or "missing". A later pass does not undo a failure.
status_of() {
    if grep -qs "^$1 failed" "$(failures_of "$1")"; then
        echo failed
    elif [ -n "$(passed_on "$1")" ]; then
        echo passed
    else
        echo missing
    fi
}

# parts_that_are STATUS: print the parts for which status_of gives STATUS, separated by commas.
parts_that_are() {
    local part
    for part in $all_parts; do [ "$(status_of "$part")" != "$1" ] || echo "$part"; done | paste -sd ,
}

describe_record() {
    local part earlier failed_parts missing_parts
    for part in $(parts_that_are passed | tr , ' '); do
        earlier=$(passed_on "$part")
        [ "$earlier" = "$commit" ] || echo "The part $part passed on ${earlier:0:8}, which differs only in files that it ignores."
    done
    failed_parts=$(parts_that_are failed)
    missing_parts=$(parts_that_are missing)
    [ -n "$failed_parts$missing_parts" ] || echo "Every part of the full tests has passed on ${commit:0:8}."
    if [ -n "$failed_parts" ]; then
        echo "These parts of the full tests have failed on ${commit:0:8}, so a release needs a new commit:"
        for part in ${failed_parts//,/ }; do sed -n "s/^$part failed /  $part: /p" "$(failures_of "$part")"; done | sort -u
    fi
    [ -z "$missing_parts" ] || printf '%s\n' "These parts of the full tests have not passed on ${commit:0:8} yet: $missing_parts" \
        'To run them: tools/dev test --full --resume'
}

# --- Recording a run ------------------------------------------------------------------------------

# Each part is recorded as soon as its result is certain, so an interruption loses no pass and hides no failure.
# The background jobs of tools/run-tests also call these functions, so their state is in files.

# Print the names of the environment variables that are set and change what the tests cover. Such a run is not recorded.
# HOLDFAST_TEST_ROUNDS is printed only if it is not a positive integer.
changed_settings() {
    compgen -e | grep -xE 'SKIP_RELEASE_TESTS|FEATURE_TESTS_RAN|TIDY_SINCE|FUZZ_SECONDS|SIM_(FROM|SEEDS|NEW_SEEDS)|MUTATION_SEEDS|HOLDFAST_(TEST_SEED|PLATFORM_.*|STATE_MB|ARCHIVE_.*)' || true
    [[ $HOLDFAST_TEST_ROUNDS =~ ^[1-9][0-9]*$ ]] || echo HOLDFAST_TEST_ROUNDS
}

# Start recording, if possible. Each part gets a placeholder check named "all", which tools/run-tests passes after it has
# registered the part's real checks. This keeps the part from being recorded as passed too early.
begin_record() {
    local obstacle part left=' '
    obstacle=$(changed_settings | paste -sd ,)
    obstacle=${obstacle:+the environment sets $obstacle}
    [ -n "$obstacle" ] || open_record || obstacle='the source is not a commit of a Git clone without uncommitted changes'
    if [ -n "$obstacle" ]; then
        ! $resumes || die "cannot resume, because $obstacle"
        say "this run is not recorded for a release, because $obstacle"
        return
    fi
    { mkdir -p "$records" && touch "$records/$commit"; } || die "cannot record the results in $records"
    pending=$builds/pending
    rm -rf "$pending"
    for part in $parts; do
        if $resumes && [ "$(status_of "$part")" != missing ]; then
            count_recorded "$part"
        else
            expect "$part" all
            left+="$part "
        fi
    done
    parts=$left
}

# expect PART CHECK: register a check that must pass before the part can pass.
expect() {
    [ -n "$pending" ] || return 0
    mkdir -p "$pending/$1"
    : >"$pending/$1/${2//\//:}"
}

# record_pass PART CHECK [OUTPUT]: mark a check as passed, and record the part as passed if no check is left. If the
# file OUTPUT says that some tests were NOT RUN, the check stays pending.
record_pass() {
    [[ -n $pending && -e $pending/$1/${2//\//:} ]] || return 0
    ! grep -qaE '(\*\*\*|^lint:) NOT RUN' "${3:-/dev/null}" || return 0
    rm "$pending/$1/${2//\//:}"
    rmdir "$pending/$1" 2>/dev/null || return 0 # Other checks of the part are still pending.
    if [ "$(clean_commit)" = "$commit" ]; then
        echo "$1 passed $commit" >>"$(passes_of "$1")"
    else
        say "the part $1 is not recorded, because the source has changed during the run"
    fi
}

# record_failure PART CHECK: record that the part has failed. Build failures are not recorded.
record_failure() { [[ -z $pending || $1 == build ]] || echo "$1 failed $2" >>"$(failures_of "$1")"; }

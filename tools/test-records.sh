#!/usr/bin/env bash
# The parts of "tools/dev test --full", and the record of those that have passed or failed on a commit. Sourced, not run.
# shellcheck disable=SC2034,SC2154 # The scripts set $top, and use the other variables.

all_parts='default sanitizers races lint distcheck sim mutations fuzz deploy faults clients interop manual'
record=  # The file of the commit. It has the lines "PART passed" and "PART failed NAME", and only grows.
pending= # While a run is recorded: a directory for each part, with a file for each check that has not passed yet.

# These parts take hours, and read none of these paths. Their results hold for every commit that differs only there.
# The list names what they cannot read, so that a forgotten path only causes another run.
core_parts='sanitizers races sim mutations fuzz'
unread_by_core='(clients/(typescript|python/(src|docs))|docs/internals|examples|tests/(console|deploy|interop|manual))/|(README|CONTRIBUTING)\.md$'
core_record= # Their file, which is named after a hash of all other paths.

# Root may run the tests in another user's clone.
git_here() { git -c safe.directory='*' --no-optional-locks -C "$top" "$@"; }

# Print the commit, or fail if the source differs from it.
clean_commit() {
    local changes
    [ -e "$top/.git" ] && changes=$(git_here status --porcelain --untracked-files=normal) && [ -z "$changes" ] &&
        git_here rev-parse --verify -q HEAD
}

# open_record: fails unless the source is a commit. The file is in Git's directory, which "tools/dev clean" keeps.
open_record() {
    local commit
    commit=$(clean_commit) || return 1
    record=$(cd "$top" && realpath "$(git_here rev-parse --git-common-dir)")/holdfast-tests/$commit
    core_record=${record%/*}/core-$(git_here ls-tree -r "$commit" | grep -vE $'\t'"($unread_by_core)" | git_here hash-object --stdin)
}

# record_of PART
record_of() { if [[ " $core_parts " == *" $1 "* ]]; then echo "$core_record"; else echo "$record"; fi; }

# status_of PART: "failed", "passed" or "missing". A later pass does not undo a failure.
status_of() {
    if grep -qs "^$1 failed" "$(record_of "$1")"; then
        echo failed
    elif grep -qsx "$1 passed" "$(record_of "$1")"; then
        echo passed
    else
        echo missing
    fi
}

# parts_that_are STATUS
parts_that_are() {
    local part
    for part in $all_parts; do [ "$(status_of "$part")" != "$1" ] || echo "$part"; done | paste -sd ,
}

describe_record() {
    local commit=${record##*/} part failed_parts missing_parts
    failed_parts=$(parts_that_are failed)
    missing_parts=$(parts_that_are missing)
    [ -n "$failed_parts$missing_parts" ] || echo "Every part of the full tests has passed on ${commit:0:8}."
    if [ -n "$failed_parts" ]; then
        echo "These parts of the full tests have failed on ${commit:0:8}, so a release needs a new commit:"
        for part in ${failed_parts//,/ }; do sed -n "s/^$part failed /  $part: /p" "$(record_of "$part")"; done | sort -u
    fi
    [ -z "$missing_parts" ] || printf '%s\n' "These parts of the full tests have not passed on ${commit:0:8} yet: $missing_parts" \
        'To run them: tools/dev test --full --resume'
}

# --- Recording a run ------------------------------------------------------------------------------

# Each part is recorded as soon as its result is certain, so an interruption loses no pass and hides no failure.
# The background jobs of tools/run-tests also call these functions, so their state is in files.

# The variables in the environment that change what the tests cover. More rounds are welcome.
changed_settings() {
    compgen -e | grep -xE 'SKIP_RELEASE_TESTS|TIDY_SINCE|FUZZ_SECONDS|SIM_(FROM|SEEDS|NEW_SEEDS)|MUTATION_SEEDS|HOLDFAST_(TEST_SEED|PLATFORM_.*|STATE_MB|ARCHIVE_.*)' || true
    [[ $HOLDFAST_TEST_ROUNDS =~ ^[1-9][0-9]*$ ]] || echo HOLDFAST_TEST_ROUNDS
}

# Each part also expects "all", which passes once its last check is known.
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
    { mkdir -p "${record%/*}" && touch "$record" "$core_record"; } || die "cannot record the results in $record"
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

# expect PART CHECK: the part cannot pass before this check has.
expect() {
    [ -n "$pending" ] || return 0
    mkdir -p "$pending/$1"
    : >"$pending/$1/${2//\//:}"
}

# record_pass PART CHECK [OUTPUT]: a check whose output says that some of it did not run stays pending.
record_pass() {
    [[ -n $pending && -e $pending/$1/${2//\//:} ]] || return 0
    ! grep -qaE '(\*\*\*|^lint:) NOT RUN' "${3:-/dev/null}" || return 0
    rm "$pending/$1/${2//\//:}"
    rmdir "$pending/$1" 2>/dev/null || return 0 # Others are pending.
    if [ "$(clean_commit)" = "${record##*/}" ]; then
        echo "$1 passed" >>"$(record_of "$1")"
    else
        say "the part $1 is not recorded, because the source has changed during the run"
    fi
}

# record_failure PART CHECK
record_failure() { [[ -z $pending || $1 == build ]] || echo "$1 failed $2" >>"$(record_of "$1")"; }

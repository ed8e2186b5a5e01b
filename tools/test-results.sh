#!/usr/bin/env bash
# Count the results of tools/run-tests, and print its summary. Sourced, not run.
# shellcheck disable=SC2154 # That script and tools/test-records.sh set the variables.

passed=0
failed=0
skipped=0
reasons=   # The descriptions of all failures, for the summary.
durations= # A line for each program or command: seconds, seconds of CPU time, part, name.
omitted=   # A line for each program that did not run, or not completely: reason, part, name.

not_run_line='(^|\*\*\* |^lint: )NOT RUN'

say() { printf '%4d s  %s\n' "$SECONDS" "$*" >&2; }

# The boot time according to the system clock. It changes only when that clock is set.
boot_time() { echo $(($(date +%s) - $(cut -d . -f 1 /proc/uptime))); }
first_boot_time=$(boot_time)

without_noise() { grep -avE '^([0-9]{4}-|  (CC|CCLD|AR) |took |$)' "$1" || true; }

# remember NAME OUTPUT: add the cause of a failure to the summary: the failed tests' messages, or else the last lines.
remember() {
    local why
    why=$(awk '/^\[ +(ERROR|LINE|FAILED) +\]/ && !/listed below/ && !seen[$0]++ && ++n <= 20' "$2")
    reasons+="$1"$'\n'"${why:-$(without_noise "$2" | tail -n 5)}"$'\n'
}

# omit WHY PART NAME: note a test that did not run. WHY is "release" if SKIP_RELEASE_TESTS excluded it, or "machine"
# if the test skipped itself.
omit() { omitted+="$*"$'\n'; }

# fail_because NAME REASON: count one failure, and add REASON to the summary.
fail_because() {
    failed=$((failed + 1))
    reasons+="$1"$'\n'"$2"$'\n'
}

# count_skips PART NAME OUTPUT [1]: count the skipped tests in OUTPUT; 1 means that the whole program was skipped. If
# ALLOWED_SKIPS is set, skips are failures, except that a line "NAME NUMBER REASON" in that file allows a program to
# skip up to NUMBER of its tests. Skipping the whole program is then a failure in any case.
count_skips() {
    local n n_lines allowed
    n=$(tests_that 'SKIPPED ' "$3")
    n_lines=$(grep -caE "$not_run_line" "$3") || true
    n=$((n > n_lines ? n : n_lines > 0 ? n_lines : ${4:-0}))
    [ "$n" -gt 0 ] || return 0
    skipped=$((skipped + n))
    omit machine "$1" "$2 ($n)"
    [ -n "${ALLOWED_SKIPS:-}" ] || return 0
    allowed=$(awk -v name="$2" '$1 == name && NF > 2 { n = $2 } END { print n + 0 }' "$ALLOWED_SKIPS")
    [[ $n -le $allowed && $# -eq 3 ]] ||
        fail_because "$2" "$(echo "Tests did not run, and ${ALLOWED_SKIPS#"$top"/} does not allow that." && grep -aE -m 5 'NOT RUN|SKIP' "$3")"
}

# duration_in OUTPUT: the seconds and the CPU seconds that tests/lib/shell/timed has printed.
duration_in() {
    grep -a '^took .*CPU' "$1" | tr , . | LC_ALL=C awk '{ seconds = $2; cpu = $5 + $8 } END { print seconds + 0, cpu + 0 }' || true
}

# count PART NAME STATUS OUTPUT: count one check, given its exit status and its output file.
count() {
    durations+="$(duration_in "$4") $1 $2"$'\n'
    if [ "$3" -eq 0 ]; then
        [ "$1" = build ] || passed=$((passed + 1))
        count_skips "$1" "$2" "$4"
        record_pass "$1" "$2" "$4"
        say "$2: passed"
    else
        record_failure "$1" "$2"
        failed=$((failed + 1))
        remember "$2" "$4"
        say "$2: FAILED; last lines of ${4#"$top"/}:"
        without_noise "$4" | tail -n 40 >&2
    fi
}

# Print the number of tests with the result $1 in the log file $2.
tests_that() { sed -n "s/^\[  $1\] \([0-9]*\) test.*/\1/p" "$2" | awk '{s += $1} END {print s + 0}'; }

# count_program PART DIRECTORY PROGRAM RESULT: count the program's tests. A crash counts as one failed test.
count_program() {
    local log=$2/$3.log n n_passed
    n_passed=$(tests_that 'PASSED  ' "$log")
    passed=$((passed + n_passed))
    durations+="$(duration_in "$log") $1 $3"$'\n'
    n=$(tests_that 'FAILED  ' "$log")
    case $4 in
    PASS)
        count_skips "$1" "$3" "$log"
        [[ $1 != features || $n_passed -gt 0 ]] || fail_because "$3" 'No case ran. Check its name in the list feature_cases.'
        ;;
    SKIP) count_skips "$1" "$3" "$log" 1 ;;
    *)
        failed=$((failed + (n > 0 ? n : 1)))
        remember "${log#"$top"/}" "$log"
        say "${log#"$top"/}: $4"
        tail -n 60 "$log" >&2
        ;;
    esac
}

# count_recorded PART: count the result that an earlier run recorded for this part. The whole part counts as one test.
count_recorded() {
    if [ "$(status_of "$1")" = passed ]; then
        passed=$((passed + 1))
        say "$1: passed in an earlier run"
    else
        fail_because "$1" 'It failed in an earlier run on this source.'
    fi
}

# list_omitted WHY HEADING: print the tests that "omit" has noted with this reason, if any, under HEADING.
list_omitted() {
    awk -v why="$1" -v heading="$2" '
        $1 == why && !n++ { print "\n" heading }
        $1 == why { part = $2; sub(/^[^ ]+ [^ ]+ /, ""); print "  " part ": " $0 }' <<<"$omitted"
}

# The seconds of CPU time that all processes of this machine have used since it started.
machine_cpu() { awk -v hz="$(getconf CLK_TCK)" '$1 == "cpu" { printf "%d\n", ($2 + $3 + $4 + $7 + $8) / hz }' /proc/stat; }
first_machine_cpu=$(machine_cpu)

# Rank the programs by CPU time. Their elapsed time mostly shows waiting.
list_durations() {
    printf '%s' "$durations" >"$builds/durations"
    printf '\nThe programs with the most CPU time:\n     CPU   elapsed\n'
    LC_ALL=C sort -k2,2rn "$builds/durations" |
        LC_ALL=C awk 'NR <= 40 && $2 >= 2 { printf "%6.1f s  %6.1f s  %s (%s)\n", $2, $1, $4, $3 }'
    printf '\nThe CPU time of each part:\n'
    LC_ALL=C awk -v machine=$(($(machine_cpu) - first_machine_cpu)) '
        !($3 in cpu) { order[++n] = $3 }
        { cpu[$3] += $2; sum += $2 }
        END {
            for (i = 1; i <= n; i++) printf "%6d s  %s\n", cpu[order[i]], order[i]
            printf "%6d s  in all. The machine has used %d s, which includes processes that no test has waited for.\n", sum, machine
        }' "$builds/durations"
}

# Warn if the system clock jumped during the run, as it does when a virtual machine resumes. Cluster time catches up only
# slowly, so tests that compare it with the system clock can then fail.
report_clock_jump() {
    local jump=$(($(boot_time) - first_boot_time))
    [ "${jump#-}" -le 2 ] ||
        printf '\nThe system clock jumped by %d s during this run, which can fail tests that compare times.\n' "$jump"
}

finish() {
    {
        [ -z "$durations" ] || list_durations
        list_omitted release 'Left for "tools/dev test --full":'
        list_omitted machine 'Programs with tests that were NOT RUN (their logs say why):'
        if [ "$failed" -gt 0 ]; then
            printf '\nFailures:\n%s' "$reasons"
            report_clock_jump
        fi
        [ -z "$records" ] || { echo && describe_record; }
    } >&2
    say 'done'
    if [ "$skipped" -gt 0 ]; then
        echo "$passed passed, $failed failed, $skipped skipped"
    else
        echo "$passed passed, $failed failed"
    fi
    [ "$failed" -eq 0 ] && [ "$passed" -gt 0 ]
}

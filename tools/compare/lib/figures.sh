#!/usr/bin/env bash
# For tools/bench-compare: medians, ratios and other figures that several modes print.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

# The median of the numbers on standard input.
median() { sort -g | awk '{v[NR] = $1} END {print NR == 0 ? "" : NR % 2 ? v[(NR + 1) / 2] : (v[NR / 2] + v[NR / 2 + 1]) / 2}'; }
p90() { sort -g | awk '{v[NR] = $1} END {print v[int((9 * NR + 9) / 10)]}'; }
worst() { sort -g | tail -n 1; }

# Print field $1 of the summary that holdfast-bench --failover wrote to each of the files $2...
summaries() {
    local field=$1
    shift
    sed -n "s/.*\"event\":\"summary\".*\"$field\":\([0-9.]*\).*/\1/p" "$@"
}

describe_hardware() {
    echo "$(nproc) cores, $(awk -F': ' '/^model name/ {print $2; exit}' /proc/cpuinfo), data on $(stat -f -c %T "$parent")"
}

describe_machine() {
    echo "$(describe_hardware)," \
        "$("$build/holdfast" --version)$(! $with_etcd || printf ', etcd %s' "$(etcd --version | sed -n 's/^etcd Version: //p')")."
}

# figure FILE FIELD: print the median of that column, or nothing if the file is missing or empty.
figure() { [ ! -s "$1" ] || awk "{print \$$2}" "$1" | median; }

ratio() { awk "BEGIN {printf \"%.${3:-1}f\", $1 / $2}"; }

# median_and_range FILE FIELD [DECIMALS]: print "MEDIAN (MIN to MAX)" for that column.
median_and_range() {
    awk "{print \$$2}" "$1" | sort -g | awk -v median="$(figure "$1" "$2")" -v f="%.${3:-0}f" 'NR == 1 {least = $1} {most = $1}
        END {printf f " (" f " to " f ")", median, least, most}'
}

# ratio_and_range OUR_FILE THEIR_FILE FIELD: divide our value of column FIELD by theirs for each round (line), and print
# the ratios as "MEDIAN (MIN to MAX)".
ratio_and_range() {
    local ratios
    ratios=$(awk -v field="$3" 'NR == FNR {ours[FNR] = $field; next} {print ours[FNR] / $field}' "$1" "$2" | sort -g)
    printf '%.2f (%.2f to %.2f)' "$(median <<<"$ratios")" "$(head -n 1 <<<"$ratios")" "$(worst <<<"$ratios")"
}

# print_comparison TITLE OUR_FILE THEIR_FILE FIELD: print a table row with both medians and ranges, and the ratio.
print_comparison() {
    printf '| %s | %s | %s | %s |\n' "$1" "$(median_and_range "$2" "$4")" "$(median_and_range "$3" "$4")" \
        "$(ratio "$(figure "$2" "$4")" "$(figure "$3" "$4")" 2)"
}

milliseconds() { echo $((($(date +%s%N) - $1) / 1000000)); }

anonymous_kib() { awk '/^RssAnon:/ {print $2}' "/proc/$1/status" 2>/dev/null || echo 0; }

# Write $rate items per second for $1 seconds, and print the p99 latency in milliseconds.
write_p99() {
    "$build/holdfast-bench" --endpoint "$holdfast_endpoints" --workload put --connections 32 \
        --rate "$rate" --duration "$1" --warmup 0 --output json |
        sed 's/.*"latency_ms":{.*"p99":\([0-9.eE+-]*\),"p99.9".*"latency_ms_by_op".*/\1/'
}

#!/usr/bin/env bash
# For tools/bench-compare, which reads this file: what loads the nodes with more than one kind of request.
# shellcheck disable=SC2034,SC2154 # Some variables are only set here, or only used.

# Name, workload for Holdfast, for etcd and the floor (-: none), clients.
cases=(
    'put, 1 client|put|put|1'
    'put, 64 clients|put|put|64'
    'put, 1000 clients|put|put|1000'
    'append, 64 clients|append|-|64'
    'linearizable get, 64 clients|get|get|64'
    'stale get, 64 clients|stale-get|stale-get|64'
)

# The disk of the data has written so many sectors of 512 bytes, for anybody; 0 if it is no block device.
sectors_written() {
    local file
    file=/sys/dev/block/$(stat -c %Hd:%Ld "$work")/stat
    if [ -r "$file" ]; then awk '{print $7}' "$file"; else echo 0; fi
}

# What the three nodes have used, and the load generators that have ended:
# "MICROSECONDS CONTEXT_SWITCHES MICROSECONDS_IN_THE_KERNEL MICROSECONDS_OF_GENERATORS BYTES_TO_THE_DISK".
effort() {
    local pid ticks=0 kernel=0 switches=0 tick_us
    local -a stat
    tick_us=$((1000000 / $(getconf CLK_TCK)))
    for pid in "${pids[@]}"; do
        read -ra stat <"/proc/$pid/stat"
        ticks=$((ticks + stat[13] + stat[14]))
        kernel=$((kernel + stat[14]))
        # A thread may end before it is read.
        switches=$((switches + $({ grep -hs ctxt_switches "/proc/$pid/task/"*/status || true; } | awk '{n += $2} END {print n}')))
    done
    read -ra stat <"/proc/$$/stat"
    echo "$((ticks * tick_us)) $switches $((kernel * tick_us)) $(((stat[15] + stat[16]) * tick_us)) $((512 * $(sectors_written)))"
}

figures='"rate_per_s":([0-9.eE+]*).*"latency_ms":\{"p50":([0-9.eE+-]*),.*"p99":([0-9.eE+-]*),"p99.9".*"latency_ms_by_op"'

# A single client writes through a node that does not lead, as two of three do.
begin_at_follower() {
    local i
    for i in $(seq "$(leader)"); do
        holdfast_endpoints=${holdfast_endpoints#*,},${holdfast_endpoints%%,*}
        etcd_endpoints=${etcd_endpoints#*,},${etcd_endpoints%%,*}
    done
}

# load_holdfast WORKLOAD CLIENTS SECONDS [FLAG...], and likewise for the others: print "RATE P50 P99".
load_holdfast() {
    local line
    line=$("$build/holdfast-bench" --endpoint "$holdfast_endpoints" --workload "$1" --connections "$2" \
        --duration "$3" --warmup 0 --output json "${@:4}") || die "errors were counted: $line"
    [[ $line =~ $figures ]] || die "not understood: $line"
    echo "${BASH_REMATCH[*]:1}"
}
load_floor() { load_holdfast "$@"; }
load_etcd() {
    local line
    if [ -z "$etcd_client" ]; then
        "$build/tools/compare/bench-etcd" "${etcd_endpoints//127.0.0.1:/}" "$1" "$2" "$3" || die 'etcd failed'
        return
    fi
    line=$($etcd_client -e "$etcd_endpoints" -op "${1/stale-get/sget}" -clients "$2" -d "$3s" | tail -n 1)
    sed -nE 's,(.*[ :]|)([0-9.]+)/s p50 ([0-9.]+) ms p99 ([0-9.]+) ms.*,\2 \3 \4,p' <<<"$line"
}

# measure SYSTEM WORKLOAD CLIENTS FILE [FLAG...]: append "RATE P50 P99", and the effort for each request.
measure() {
    local result before after
    "load_$1" "$2" "$3" 1 "${@:5}" >/dev/null
    before=$(effort)
    result=$("load_$1" "$2" "$3" "$seconds" "${@:5}")
    after=$(effort)
    say "$1: $2 x $3: ${result%% *}/s"
    awk -v seconds="$seconds" '{printf "%s %s %s", $1, $2, $3; for (i = 4; i <= 8; i++) printf " %f", ($(i + 5) - $i) / ($1 * seconds); print ""}' \
        <<<"$result $before $after" >>"$4"
}

# limit CONTROLLER FILE FILE_OF_VERSION_2 VALUE: one control group for each node, so that they do not share it.
limit() {
    local node group root=/sys/fs/cgroup file=$3
    [ ! -d "$root/$1" ] || root=$root/$1 file=$2
    for node in 1 2 3; do
        group=$root/$(basename "$work")-n$node
        if [ ! -d "$group" ]; then
            mkdir "$group" || die 'limits need root, and control groups'
            groups+=("$group")
        fi
        echo "$4" >"$group/$file" || die "$file: the system does not take \"$4\""
        echo "${pids[$node]}" >"$group/cgroup.procs"
    done
}

limit_nodes() {
    local device rate
    [ -z "$memory" ] || limit memory memory.limit_in_bytes memory.max "$(numfmt --from=iec "$memory")"
    [ -n "$disk_rate" ] || return 0
    device=$(findmnt -no MAJ:MIN -T "$work")
    rate=$(numfmt --from=iec "$disk_rate")
    [ -d /sys/fs/cgroup/blkio ] || rate=wbps=$rate
    limit blkio blkio.throttle.write_bps_device io.max "$device $rate"
}

# What print_load and run_growth say at their end.
describe_limits() {
    printf '%s%s.\n' "${memory:+, $memory of memory for each node}" "${disk_rate:+, which writes $disk_rate per second}"
}

# Field $2 of the median of file $1.
figure() { [ ! -s "$1" ] || awk "{print \$$2}" "$1" | median; }
ratio() { awk "BEGIN {printf \"%.${3:-1}f\", $1 / $2}"; }

# print_floor RIVAL
print_floor() {
    local rival=$1 i file
    printf '\n| network and disk alone | rate | p50 | p99 | times %s | the three nodes | its load generator |\n' "$rival"
    printf '| --- | --- | --- | --- | --- | --- | --- |\n'
    for i in "${!cases[@]}"; do
        file=$work/floor.$i
        [ -s "$file" ] || continue
        printf '| %s | %.0f/s | %.2f ms | %.2f ms |' "${cases[i]%%|*}" "$(figure "$file" 1)" "$(figure "$file" 2)" "$(figure "$file" 3)"
        [ ! -s "$work/$rival.$i" ] || printf ' %s' "$(ratio "$(figure "$file" 1)" "$(figure "$work/$rival.$i" 1)" 2)"
        printf ' | %.0f us | %.0f us |\n' "$(figure "$file" 4)" "$(figure "$file" 7)"
    done
}

# print_load RIVAL
print_load() {
    local rival=$1 i system_now file
    describe_machine
    printf '\n| load | Holdfast | p50 | p99 | %s | p50 | p99 | ratio |\n| --- | --- | --- | --- | --- | --- | --- | --- |\n' "$rival"
    for i in "${!cases[@]}"; do
        printf '| %s |' "${cases[i]%%|*}"
        for system_now in holdfast "$rival"; do
            file=$work/$system_now.$i
            if [ -s "$file" ]; then
                printf ' %.0f/s | %.2f ms | %.2f ms |' "$(figure "$file" 1)" "$(figure "$file" 2)" "$(figure "$file" 3)"
            else
                printf ' - | - | - |'
            fi
        done
        [ ! -s "$work/$rival.$i" ] || printf ' %s' "$(ratio "$(figure "$work/holdfast.$i" 1)" "$(figure "$work/$rival.$i" 1)" 2)"
        printf ' |\n'
    done
    printf '\n| each costs the three nodes |'
    printf ' %s | in the kernel | context switches | its load generator |' Holdfast "$rival"
    printf '\n| --- | --- | --- | --- | --- | --- | --- | --- | --- |\n'
    for i in "${!cases[@]}"; do
        printf '| %s |' "${cases[i]%%|*}"
        for system_now in holdfast "$rival"; do
            file=$work/$system_now.$i
            if [ -s "$file" ]; then
                printf ' %.0f us | %.0f us | %.2f | %.0f us |' "$(figure "$file" 4)" "$(figure "$file" 6)" \
                    "$(figure "$file" 5)" "$(figure "$file" 7)"
            else
                printf ' - | - | - | - |'
            fi
        done
        printf '\n'
    done
    print_floor "$rival"
    printf '\nMedians of %s rounds of %s s each, 256-byte values, a million keys' "$rounds" "$seconds"
    describe_limits
}

# load_all NAME: all cases on the nodes that were just started, which end then.
load_all() {
    local i workload theirs clients
    begin_at_follower
    limit_nodes
    for i in "${!cases[@]}"; do
        IFS='|' read -r _ workload theirs clients <<<"${cases[$i]}"
        [ "$system" = holdfast ] || workload=$theirs
        [ "$workload" = - ] || measure "$system" "$workload" "$clients" "$work/$1.$i"
    done
    end_nodes TERM
}

run_load() {
    local round rival=etcd
    [ -z "$earlier" ] || rival=earlier
    for round in $(seq "$rounds"); do
        say "round $round of $rounds"
        start_fresh holdfast
        load_all holdfast
        if [ -n "$earlier" ]; then
            build=$earlier start_fresh holdfast
            load_all earlier
        elif $with_etcd; then
            start_fresh etcd
            load_all etcd
        fi
        start_fresh floor
        load_all floor
    done
    print_load $rival
}

# --- tls ------------------------------------------------------------------------------------------

# Clients that send as soon as they have an answer get later answers when there are fewer per second. How much longer
# a write takes by itself shows at the same rate.
even_rate=1000

# Column $3 for way $1 and case $2 as a share of what it is when all is plain: the median of the rounds' own shares, as the
# machine changes less within a round than between rounds. With "-" as $4, the difference instead.
beside_plain() {
    paste "$work/$1.$2" "$work/plain.$2" | awk "{print \$$3 ${4:-/} \$($3 + NF / 2)}" | median |
        awk '{printf "%.2f", $1}'
}

run_tls() {
    local round way i workload clients name rate_now
    local -a ways=(plain nodes all) flags
    cases=("${cases[@]:0:2}" "put, 64 clients, $even_rate/s|put|-|64|$even_rate")
    "$build/holdfast" tls new "$work/authority.pem" >/dev/null
    "$build/holdfast" tls ca "$work/authority.pem" >"$work/ca.pem"
    for round in $(seq "$rounds"); do
        for way in "${ways[@]}"; do
            say "round $round of $rounds: $way"
            authority=
            [ "$way" = plain ] || authority=$work/authority.pem
            start_fresh holdfast
            begin_at_follower
            flags=()
            if [ "$way" = all ]; then
                holdfast_endpoints=${holdfast_endpoints//http:/https:}
                flags=(--ca "$work/ca.pem")
            fi
            for i in "${!cases[@]}"; do
                IFS='|' read -r _ workload _ clients rate_now <<<"${cases[$i]}"
                measure holdfast "$workload" "$clients" "$work/$way.$i" "${flags[@]}" ${rate_now:+--rate "$rate_now"}
            done
            end_nodes TERM
        done
        ways=("${ways[2]}" "${ways[1]}" "${ways[0]}")
    done
    describe_machine
    printf '\n| encrypted | load | rate | p50 | p99 | processor time of the three nodes for each | of the load generator |\n'
    printf '| --- | --- | --- | --- | --- | --- | --- |\n'
    for i in "${!cases[@]}"; do
        for way in plain nodes all; do
            case $way in
            plain) name=nothing ;;
            nodes) name='between the nodes' ;;
            all) name='clients, too' ;;
            esac
            printf '| %s | %s | %.0f/s: %s | %.2f ms: %s | %.2f ms | %.0f us: %s | %.0f us |\n' "$name" "${cases[i]%%|*}" \
                "$(figure "$work/$way.$i" 1)" "$(beside_plain "$way" "$i" 1)" \
                "$(figure "$work/$way.$i" 2)" "$(beside_plain "$way" "$i" 2 -)" "$(figure "$work/$way.$i" 3)" \
                "$(figure "$work/$way.$i" 4)" "$(beside_plain "$way" "$i" 4)" "$(figure "$work/$way.$i" 7)"
        done
    done
    printf '\nMedians of %s rounds of %s s each, in turns, 256-byte values, a million keys.\n' "$rounds" "$seconds"
}

# --- growth ---------------------------------------------------------------------------------------

few_items=100000

# Until the nodes have archived what was written, and use less than a tenth of a processor.
wait_idle() {
    local before after
    before=$(effort)
    until
        sleep 2
        after=$(effort)
        [ $((${after%% *} - ${before%% *})) -lt 200000 ]
    do before=$after; done
}

# Medians of all rounds with $1 items, which are written first, go to $2.*; what an item takes on disk to $2.bytes.
measure_items() {
    local round
    say "writing $1 items"
    load_holdfast put 64 0 --fill --keys "$1" >/dev/null
    wait_idle
    for round in $(seq "$rounds"); do
        measure holdfast put 64 "$work/$2.put" --keys "$1"
        measure holdfast get 64 "$work/$2.get" --keys "$1"
    done
    awk -v items="$1" -v bytes="$(du -B1 "$work/holdfast/n1/state/data.mdb" | cut -f 1)" \
        'BEGIN {print bytes / items}' >"$work/$2.bytes"
}

run_growth() {
    start_fresh holdfast
    limit_nodes
    measure_items $few_items few
    measure_items "$items" many
    end_nodes TERM
    describe_machine
    printf '\n| 64 clients | %s items | %s items | |\n| --- | --- | --- | --- |\n' $few_items "$items"
    printf '| random puts | %.0f/s | %.0f/s | %s times fewer |\n' "$(figure "$work/few.put" 1)" "$(figure "$work/many.put" 1)" \
        "$(ratio "$(figure "$work/few.put" 1)" "$(figure "$work/many.put" 1)" 2)"
    printf '| their p99 | %.2f ms | %.2f ms | %s times |\n' "$(figure "$work/few.put" 3)" "$(figure "$work/many.put" 3)" \
        "$(ratio "$(figure "$work/many.put" 3)" "$(figure "$work/few.put" 3)" 2)"
    printf '| processor time of the three nodes for each | %.0f us | %.0f us | |\n' "$(figure "$work/few.put" 4)" "$(figure "$work/many.put" 4)"
    printf '| written to the disk for each | %.0f bytes | %.0f bytes | |\n' "$(figure "$work/few.put" 8)" "$(figure "$work/many.put" 8)"
    printf '| linearizable gets | %.0f/s | %.0f/s | %s times fewer |\n' "$(figure "$work/few.get" 1)" "$(figure "$work/many.get" 1)" \
        "$(ratio "$(figure "$work/few.get" 1)" "$(figure "$work/many.get" 1)" 2)"
    printf '| on disk for each value of 256 bytes | %.0f bytes | %.0f bytes | |\n' "$(cat "$work/few.bytes")" "$(cat "$work/many.bytes")"
    printf '\nMedians of %s rounds of %s s each' "$rounds" "$seconds"
    describe_limits
}

# --- lasting --------------------------------------------------------------------------------------

# Until the flushes have fallen behind.
lasting_warmup=8
lasting_clients=(64 1000)
figures_and_longest=${figures%'"latency_ms_by_op"'}'"max":([0-9.eE+-]*),.*"latency_ms_by_op"'

# measure_lasting NAME: start the nodes on the data that is there, and append "RATE P50 P99 LONGEST" to NAME.CLIENTS.
measure_lasting() {
    local clients result
    start_nodes holdfast
    limit_nodes
    for clients in "${lasting_clients[@]}"; do
        result=$(figures=$figures_and_longest load_holdfast put "$clients" "$seconds" --keys "$items" --warmup $lasting_warmup)
        say "$1: $clients clients: $result"
        echo "$result" >>"$work/$1.$clients"
    done
    end_nodes TERM
}

run_lasting() {
    local round clients name file
    start_fresh holdfast
    say "writing $items items"
    load_holdfast put 64 0 --fill --keys "$items" >/dev/null
    end_nodes TERM
    for round in $(seq "$rounds"); do
        measure_lasting Holdfast
        [ -z "$earlier" ] || build=$earlier measure_lasting earlier
    done
    describe_machine
    printf '\n| random puts to %s items | rate | p50 | p99 | longest |\n| --- | --- | --- | --- | --- |\n' "$items"
    for clients in "${lasting_clients[@]}"; do
        for name in Holdfast ${earlier:+earlier}; do
            file=$work/$name.$clients
            printf '| %s, %s clients | %.0f/s | %.1f ms | %.0f ms | %.0f ms |\n' "$name" "$clients" \
                "$(figure "$file" 1)" "$(figure "$file" 2)" "$(figure "$file" 3)" "$(figure "$file" 4)"
        done
    done
    printf '\nMedians of %s rounds of %s s each' "$rounds" "$seconds"
    describe_limits
}

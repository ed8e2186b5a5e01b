#!/usr/bin/env bash
# For tools/bench-compare: run a load of one kind of request, and measure its cost.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

# Each case is: name, Holdfast's workload, the workload of etcd and bench-floor ("-" to skip them), clients.
cases=(
    'put, 1 client|put|put|1'
    'put, 64 clients|put|put|64'
    'put, 1000 clients|put|put|1000'
    'append, 64 clients|append|-|64'
    'linearizable get, 64 clients|get|get|64'
    'stale get, 64 clients|stale-get|stale-get|64'
)

# Print the 512-byte sectors that all processes have written to the data's disk, or 0 if it is not a block device.
sectors_written() {
    local file
    file=/sys/dev/block/$(stat -c %Hd:%Ld "$work")/stat
    if [ -r "$file" ]; then awk '{print $7}' "$file"; else echo 0; fi
}

# Print cumulative resource counters: the three nodes' CPU time (us), context switches and kernel CPU time (us), the CPU
# time of the load generators that have exited (us), and the bytes written to the disk.
effort() {
    local pid ticks=0 kernel=0 switches=0 tick_us
    local -a stat
    tick_us=$((1000000 / $(getconf CLK_TCK)))
    for pid in "${pids[@]}"; do
        read -ra stat <"/proc/$pid/stat"
        ticks=$((ticks + stat[13] + stat[14]))
        kernel=$((kernel + stat[14]))
        # A thread may exit before its status file is read.
        switches=$((switches + $({ grep -hs ctxt_switches "/proc/$pid/task/"*/status || true; } | awk '{n += $2} END {print n}')))
    done
    read -ra stat <"/proc/$$/stat"
    echo "$((ticks * tick_us)) $switches $((kernel * tick_us)) $(((stat[15] + stat[16]) * tick_us)) $((512 * $(sectors_written)))"
}

figures='"rate_per_s":([0-9.eE+]*).*"latency_ms":\{"p50":([0-9.eE+-]*),.*"p99":([0-9.eE+-]*),"p99.9".*"latency_ms_by_op"'

# Rotate the endpoints so that a follower is first. A single client then uses a follower, as two in three clients do.
begin_at_follower() {
    local i
    for i in $(seq "$(leader)"); do
        holdfast_endpoints=${holdfast_endpoints#*,},${holdfast_endpoints%%,*}
        etcd_endpoints=${etcd_endpoints#*,},${etcd_endpoints%%,*}
    done
}

# load_holdfast WORKLOAD CLIENTS SECONDS [FLAG...]: run the load, and print "RATE P50 P99". load_floor and load_etcd do
# the same for their systems.
load_holdfast() {
    local line
    line=$("$build/holdfast-bench" --endpoint "$holdfast_endpoints" --workload "$1" --connections "$2" \
        --duration "$3" --warmup 0 --output json "${@:4}") || die "errors occurred: $line"
    [[ $line =~ $figures ]] || die "cannot parse: $line"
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

# measure SYSTEM WORKLOAD CLIENTS FILE [FLAG...]: run the load after a warm-up. Append a line to FILE with
# "RATE P50 P99" and the five counters of effort(), each per request.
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

# limit CONTROLLER V1_FILE V2_FILE VALUE: put each node in a cgroup of its own, and write VALUE to that cgroup's control
# file, which is V1_FILE in cgroup v1 and V2_FILE in v2.
limit() {
    local node group root=/sys/fs/cgroup file=$3
    [ ! -d "$root/$1" ] || root=$root/$1 file=$2
    for node in 1 2 3; do
        group=$root/$(basename "$work")-n$node
        if [ ! -d "$group" ]; then
            mkdir "$group" || die 'limits require root and cgroups'
            groups+=("$group")
        fi
        echo "$4" >"$group/$file" || die "$file: the kernel does not accept \"$4\""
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

# Print the resource limits, as the end of the sentence below a table.
describe_limits() {
    printf '%s%s.\n' "${memory:+, $memory of memory for each node}" "${disk_rate:+, which writes $disk_rate per second}"
}

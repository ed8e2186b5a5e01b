#!/usr/bin/env bash
# tools/bench-compare feeds
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

# Name, and the target of each request; N is its number.
idlers=(
    'change feeds of other users|changes?user_id=uN'
    'change feeds of other prefixes|changes?prefix=sessions/N'
    'requests that wait for a task|tasks/t?wait_ms=30000'
)

# Send the request for $1 on each of many connections to the first node, and read nothing.
hold_requests() {
    local i fd
    for ((i = 0; i < streams; i++)); do
        exec {fd}<>"/dev/tcp/127.0.0.1/${api[1]}"
        printf 'GET /v1/namespaces/default/%s HTTP/1.1\r\nHost: h\r\n\r\n' "${1/N/$i}" >&"$fd"
    done
    : >"$work/held"
    kill -STOP $BASHPID # Another program would inherit the connections.
}

first_node_ticks() { awk '{print $14 + $15}' "/proc/${pids[1]}/stat"; }

# Microseconds of processor time that the first node uses for each write through it.
cost_of_write() {
    local before result
    before=$(first_node_ticks)
    result=$(holdfast_endpoints=http://127.0.0.1:${api[1]} load_holdfast put 16 "$seconds" --rate "$rate" --keys 1000) || exit 1
    awk "BEGIN {print ($(first_node_ticks) - $before) * 1e6 / $(getconf CLK_TCK) / (${result%% *} * $seconds)}"
}

# Append "WITHOUT WITH RATIO" for each kind of idler to the files $work/$1.*.
measure_idlers() {
    local i without with
    start_fresh holdfast
    await 'the cluster did not accept a task' "$work/n1.log" curl -sf -H 'Content-Type: application/json' \
        -d '{"tasks":[{"id":"t","agent_id":"a"}]}' "http://127.0.0.1:${api[1]}/v1/namespaces/default/tasks"
    for i in "${!idlers[@]}"; do
        without=$(cost_of_write)
        rm -f "$work/held"
        hold_requests "${idlers[i]#*|}" &
        holder_pid=$!
        await 'the requests were not sent' "$work/n1.log" [ -e "$work/held" ]
        sleep 1 # Their start is not what is measured.
        with=$(cost_of_write)
        end_streams
        await 'the node did not notice the end of the requests' "$work/n1.log" has_no_streams
        say "$1, ${idlers[i]%|*}: $without us without, $with us with them"
        awk "BEGIN {print $without, $with, $with / $without}" >>"$work/$1.$i"
    done
    end_nodes TERM
}

run_feeds() {
    local round i name file
    [ "$seconds" -le 20 ] || die 'a request waits for 30 s at most: use --seconds 20 or less'
    ulimit -n "$(ulimit -Hn)"
    [ "$(ulimit -n)" -gt $((streams + 1000)) ] || die "$streams requests need a higher open file limit (ulimit -Hn)"
    archive=none
    for round in $(seq "$rounds"); do
        say "round $round of $rounds"
        measure_idlers Holdfast
        [ -z "$earlier" ] || build=$earlier measure_idlers earlier
    done
    describe_machine
    printf '\n| CPU time of one node per write, without and with %s idle | Holdfast |%s\n' "$streams" "${earlier:+ earlier |}"
    printf '| --- | --- |%s\n' "${earlier:+ --- |}"
    for i in "${!idlers[@]}"; do
        printf '| %s |' "${idlers[i]%|*}"
        for name in Holdfast ${earlier:+earlier}; do
            file=$work/$name.$i
            printf ' %.0f us, %.0f us: %.2f times |' "$(figure "$file" 1)" "$(figure "$file" 2)" "$(figure "$file" 3)"
        done
        printf '\n'
    done
    printf '\nMedians of %s rounds of %s s each, at %s writes/s.\n' "$rounds" "$seconds" "$rate"
}

#!/usr/bin/env bash
# Mode "archive" of tools/bench-compare: speed of backups and restores, their effect on writers, and the writes lost.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

# Wait until Ceph's S3 gateway is ready, and export its credentials, which change at each start.
await_rgw() {
    local begin=$SECONDS access secret
    until [ -e "$work/rgw/ready" ]; do
        kill -0 "$rgw_pid" 2>/dev/null || die "Ceph did not start: $(tail -n 3 "$work/rgw.log")"
        [ $((SECONDS - begin)) -le 120 ] || die 'Ceph did not start within 120 s'
        sleep 0.1
    done
    read -r access secret <"$work/rgw/ready"
    export AWS_ACCESS_KEY_ID=$access AWS_SECRET_ACCESS_KEY=$secret
}
start_rgw() {
    local monitor_port
    mkdir "$work/rgw"
    take_port monitor_port
    take_port rgw_port
    "$top/tests/lib/servers/ceph-rgw" "$work/rgw" "$monitor_port" "$rgw_port" >"$work/rgw.log" 2>&1 &
    rgw_pid=$!
    await_rgw
    # Create the bucket. curl 7.88 does not add the required header x-amz-content-sha256 by itself.
    curl -sf -X PUT --aws-sigv4 aws:amz:us-east-1:s3 -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' \
        --user "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" "http://127.0.0.1:$rgw_port/bench" || die 'could not create a bucket in Ceph'
}

start_repository() {
    case $repository in
    s3) start_rgw ;;
    postgres) start_postgres ;;
    esac
}

# Set $archive to a new, empty location named $1 in the repository.
use_place() {
    case $repository in
    directory)
        archive="file://$work/archive-$1?shared"
        mkdir "$work/archive-$1"
        ;;
    s3) archive="s3://bench/$1?endpoint=http://127.0.0.1:$rgw_port" ;;
    postgres) archive="postgres://bench@127.0.0.1:$postgres_port/postgres?schema=$1" ;;
    esac
}

# Make the archive location $1 unavailable, until bring_back is called.
take_away() {
    case $repository in
    directory)
        mv "$work/archive-$1" "$work/away"
        : >"$work/archive-$1"
        ;;
    s3)
        rm "$work/rgw/ready"
        kill -USR1 "$rgw_pid"
        ;;
    postgres) end_postgres ;;
    esac
}
bring_back() {
    case $repository in
    directory)
        rm "$work/archive-$1"
        mv "$work/away" "$work/archive-$1"
        ;;
    s3)
        kill -USR2 "$rgw_pid"
        await_rgw
        ;;
    postgres) run_postgres ;;
    esac
}

# Print field $2 of the repository status that node $1 reports.
archive_field() {
    curl -sf -m 5 "http://127.0.0.1:${api[$1]}/v1/archives" |
        sed -n "s/.*\"repositories\":\\[{[^]]*\"$2\":\"\{0,1\}\([^,\"}]*\).*/\1/p"
}

# Wait until a node is archiving, and print its number.
archiver() {
    local node
    while true; do
        for node in 1 2 3; do
            case $(archive_field "$node" activity) in idle | delta | full) echo "$node" && return ;; esac
        done
        sleep 0.2
    done
}

make_full() { "$build/holdfast" -e "http://127.0.0.1:${api[$1]}" --timeout 10m archive now >/dev/null; }

# For each round, print the write p99 in ms without and with full backups on the archiving node $1. The backups run back
# to back, because a single one may be too short to show in a percentile.
measure_p99() {
    local fulls before during round
    write_p99 20 >/dev/null # Warm up until flushes reach their steady state.
    for round in $(seq "$rounds"); do
        before=$(write_p99 10)
        while make_full "$1"; do :; done &
        fulls=$!
        during=$(write_p99 10)
        kill $fulls 2>/dev/null || die 'the archive failed'
        wait $fulls 2>/dev/null || true
        while [ "$(archive_field "$1" activity)" = full ]; do sleep 0.1; done
        say "p99 without and with a full backup, round $round of $rounds: $before ms, $during ms"
        echo "$before $during"
    done
}

# Log the time and the cluster's revision every 50 ms, until killed.
watch_revisions() {
    while sleep 0.05; do
        echo "$(date +%s%N) $(curl -sf -m 1 "http://127.0.0.1:${api[1]}/v1/cluster" | sed -n 's/.*"revision":\([0-9]*\),"applied.*/\1/p')"
    done >"$work/revisions"
}

# Round $1: kill all nodes under load, restore the archive, and print how many milliseconds of writes were lost.
measure_loss() {
    local writer watcher ended revision
    rm -rf "${work:?}/restored"
    use_place "round$1"
    start_fresh holdfast
    "$build/holdfast-bench" --endpoint "$holdfast_endpoints" --workload put --connections 32 --keys 100000 \
        --rate 2000 --duration 60 --warmup 0 >/dev/null 2>&1 &
    writer=$!
    watch_revisions &
    watcher=$!
    sleep $((20 + RANDOM % 10)).$((RANDOM % 10))
    ended=$(date +%s%N)
    end_nodes KILL
    kill $writer $watcher 2>/dev/null || true
    wait $writer $watcher 2>/dev/null || true
    revision=$("$build/holdfast" restore "$archive" --data-dir "$work/restored" -o json |
        sed -n 's/.*"old_revision": *\([0-9]*\).*/\1/p')
    awk -v ended="$ended" -v revision="$revision" '$2 > revision {print int((ended - $1) / 1e6); exit}' "$work/revisions"
}

# Write while the repository is unavailable, then time how fast node $1 catches up. Saves "BYTES MILLISECONDS" in
# $work/deltas.
measure_deltas() {
    local waiting begin asker
    take_away main
    "$build/holdfast-bench" --endpoint "$holdfast_endpoints" --workload append --sessions "$sessions" \
        --duration 20 --warmup 0 --connections 64 >&2
    waiting=$(archive_field "$1" lag_bytes)
    bring_back main
    begin=$(date +%s%N)
    make_full "$1" & # Makes the node resume now, instead of at its next retry.
    asker=$!
    while [ "$(archive_field "$1" lag_bytes)" -gt 100000 ]; do sleep 0.02; done
    echo "$waiting $(milliseconds "$begin")" >"$work/deltas"
    wait "$asker" || die 'the archive failed'
}

run_archive() {
    local node begin full_ms restore_ms bytes full_bytes losses round writes=0 delta_bytes delta_ms before during
    start_repository
    use_place main
    start_fresh holdfast
    describe_machine
    say "writing $sessions sessions"
    "$build/holdfast-bench" --endpoint "$holdfast_endpoints" --workload append --sessions "$sessions" \
        --fill --duration 0 --connections 8 >&2
    node=$(archiver)
    bytes=$(stat -c %s "$work/holdfast/n$node/state/data.mdb")
    measure_p99 "$node" >"$work/p99"
    begin=$(date +%s%N)
    make_full "$node"
    full_ms=$(milliseconds "$begin")
    full_bytes=$(curl -sf "http://127.0.0.1:${api[$node]}/v1/archives" | sed -n 's/.*"items":\[{[^}]*"content_bytes":\([0-9]*\).*/\1/p')
    measure_deltas "$node"
    read -r delta_bytes delta_ms <"$work/deltas"
    say "writing $sessions more events"
    while [ "$writes" -lt "$sessions" ]; do
        "$build/holdfast-bench" --endpoint "$holdfast_endpoints" --workload append --sessions "$sessions" \
            --duration 20 --warmup 0 --connections 64 | tee "$work/more" >&2
        writes=$((writes + $(sed -nE 's/^latency .*\(([0-9]+)\)$/\1/p' "$work/more")))
    done
    sleep 12 # Wait for the last incremental backup.
    end_nodes TERM
    "$build/holdfast" archive list "$archive" >&2
    begin=$(date +%s%N)
    "$build/holdfast" restore "$archive" --data-dir "$work/restored" -o json >"$work/restore.json"
    restore_ms=$(milliseconds "$begin")
    "$build/holdfast" archive verify "$archive" --work-dir "$work" -o json >"$work/verify.json"
    printf '\n| the archive of three nodes with %s sessions (%s MB on disk, %s MB of records): %s | |\n| --- | --- |\n' \
        "$sessions" $((bytes >> 20)) $((full_bytes >> 20)) "$repository"
    printf '| a full backup, at --transfer-rate %s | %s ms: %s MB/s |\n' "$transfer_rate" "$full_ms" $((full_bytes / full_ms / 1000))
    printf '| incremental backups of %s MB that waited while the repository was unavailable | %s ms: %s MB/s |\n' \
        $((delta_bytes >> 20)) "$delta_ms" $((delta_bytes / delta_ms / 1000))
    before=$(awk '{print $1}' "$work/p99" | median)
    during=$(awk '{print $2}' "$work/p99" | median)
    printf '| p99 of %s writes/s without and during full backups, medians of %s rounds, alternating | %.2f ms, %.2f ms: %.1fx |\n' \
        "$rate" "$rounds" "$before" "$during" "$(awk "BEGIN {print $during / $before}")"
    printf '| restore of the newest full backup, and of %s writes in %s steps after it | %s ms |\n' "$writes" \
        "$(sed -n 's/.*"steps": *\([0-9]*\).*/\1/p' "$work/verify.json")" "$restore_ms"
    losses=
    for round in $(seq "$rounds"); do losses="$losses $(measure_loss "$round")"; done
    printf '| all nodes killed under 2000 writes/s, %s times: writes lost | %s ms |\n' "$rounds" "${losses# }"
    end_nodes KILL
}

#!/usr/bin/env bash
# Mode "large" of tools/bench-compare: a state larger than memory. Checks the arguments, and runs the Python
# package tools/compare/large.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

# to_bytes VARIABLE MINIMUM: replace a size such as 512M with its number of bytes.
to_bytes() {
    local flag=--${1//_/-} bytes
    bytes=$(numfmt --from=iec --format=%.0f -- "${!1}" 2>/dev/null) || die "$flag ${!1} is not a size, such as 512M"
    [ "$bytes" -ge "$(numfmt --from=iec "$2")" ] || die "$flag must be at least $2"
    printf -v "$1" %s "$bytes"
}

run_large() {
    local known='backup|restore|join|reads|turns|kill|variants|aging|steady|pull|prepared'
    local -a memories sizes
    [[ $parts, =~ ^(($known),)+$ ]] || die "--parts $parts is not a list of ${known//|/, }"
    [[ $iops =~ ^[0-9]+$ ]] || die "--iops $iops is not a number"
    [[ $warmup =~ ^[0-9]+$ ]] || die "--warmup $warmup is not a number"
    [[ $long =~ ^[0-9]+$ ]] || die "--long $long is not a number"
    [[ $turns =~ ^[1-9][0-9]*$ ]] || die "--turns $turns is not a positive number"
    to_bytes size 1M
    to_bytes disk_rate 0
    IFS=, read -ra sizes <<<"$memory"
    for memory in "${sizes[@]:-}"; do
        to_bytes memory 512M
        memories+=("$memory")
    done
    choose_ports
    describe_machine
    run_package large --size "$size" --parts "$parts" --turns "$turns" --memory "${memories[@]}" --iops "$iops" \
        --disk-rate "$disk_rate" --rounds "$rounds" --seconds "$seconds" --warmup "$warmup" --postgres "$with_postgres" \
        --earlier "$earlier" --transfer-rate "$transfer_rate" --long "$long" \
        --ports "${api[1]}" "${peer[1]}" "${api[2]}" "${peer[2]}" "${api[3]}" "${peer[3]}"
}

#!/usr/bin/env bash
# Mode "all" of tools/bench-compare: measures the manual's figures, by running the Python package tools/compare/report.
# shellcheck disable=SC2034,SC2154 # The files of tools/bench-compare share their variables.

run_all() {
    local i
    for ((i = 1; i < ${#arguments[@]}; i += 2)); do
        [[ ${arguments[i]} =~ ^--(build|dir|etcd|parts)$ ]] ||
            die "\"all\" accepts only --build, --dir, --etcd and --parts, not ${arguments[i]}"
    done
    PATH=${etcd_directory:+$etcd_directory:}$PATH run_package report "--parts=$parts"
}

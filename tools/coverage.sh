#!/usr/bin/env bash
# How "tools/dev test --full=coverage" finds the executed lines. Sourced by tools/run-tests, not run.
# shellcheck disable=SC2154 # That script sets the variables.

# Use single-byte counters, which only record whether code has run. Ordinary counters would need
# atomic increments, because processes share them. That would make the tests about eight times slower.
llvm=22

# Tests start nodes as other users and with an empty environment, so the path of a world-writable directory is compiled
# into the programs. With %c, the counters are memory-mapped to their file, and survive SIGKILL.
profiles=${TMPDIR:-/tmp}/holdfast-profiles-$(id -u)-$(cksum <<<"$top" | cut -d ' ' -f 1)

configure_coverage() {
    local counting="-fprofile-instr-generate=$profiles/%m%c.profraw -fcoverage-mapping"
    counting+=' -mllvm -runtime-counter-relocation -mllvm -enable-single-byte-coverage'
    configure "$main" "${clang[@]}" --disable-werror \
        "CFLAGS=-O1 -gline-tables-only $counting -Wno-unused-command-line-argument" \
        'TEST_CFLAGS=-O0 -fno-profile-instr-generate -fno-coverage-mapping'
}

clear_profiles() {
    local program
    rm -rf "$profiles"
    mkdir -m 777 "$profiles"
    for program in holdfast holdfastd tests/holdfastd_next; do [ ! -e "$main/$program" ] || "$main/$program" --version >/dev/null; done
    chmod 666 "$profiles"/*
}

# Read an lcov report, and print a table of the coverage of each top-level folder.
sum_lines() {
    printf '\n| folder | lines | executed | coverage |\n| --- | --- | --- | --- |\n'
    awk -F '[:,]' -v prefix="SF:$(realpath "$top")/" '
        function print_row(name, all, executed) { printf "| %s | %d | %d | %.1f %% |\n", name, all, executed, 100 * executed / all }
        $1 == "SF" { folder = substr($0, length(prefix) + 1); sub(/\/.*/, "", folder) }
        $1 == "DA" { lines[folder]++; executed[folder] += $3 > 0; n_lines++; n_executed += $3 > 0 }
        END {
            n = split("base storage raft api daemon tools", folders, " ")
            for (i = 1; i <= n; i++) print_row("`" folders[i] "`", lines[folders[i]], executed[folders[i]])
            print_row("all", n_lines, n_executed)
        }'
}

report_coverage() {
    # The unit tests link the same objects as these programs, so the tests' counts are included.
    local inputs=("$main/holdfastd" -object "$main/holdfast" -object "$main/holdfast-bench"
        -instr-profile "$main/merged.profdata" -ignore-filename-regex llhttp)
    rm -rf "$main/lines"
    try coverage merge-profiles llvm-profdata-$llvm merge --sparse --output "$main/merged.profdata" "$profiles" || return 0
    rm -rf "$profiles"
    try coverage show-lines llvm-cov-$llvm show "${inputs[@]}" -output-dir "$main/lines" || return 0
    llvm-cov-$llvm export "${inputs[@]}" -format lcov -skip-functions | tee "$main/lines.lcov" | sum_lines >&2
    say "the source files in ${main#"$top"/}/lines/ show which lines were executed"
}

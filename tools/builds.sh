#!/usr/bin/env bash
# How tools/dev and tools/run-tests configure their builds. Sourced, not run.
# shellcheck disable=SC2034,SC2154 # Those scripts set $top, and use the other variables.

# "tools/dev build" and "test" share this directory, so that Holdfast is compiled once. Both lock it to build. Full runs
# (--full without PARTS) and coverage runs use their own directories.
shared_build=$top/build
# "tools/dev build" and plain "tools/dev test" build without -Werror, because a newer compiler may add warnings. They
# append the compiler's output to this file, which discard_unchecked_objects searches for warnings.
unchecked_messages=$shared_build/without-werror.out

# Set the arrays "optimized", "quick" and "clang" to configure arguments that suit the installed tools.
choose_compilers() {
    local ccache='' linker='' name
    if command -v ccache >/dev/null; then
        ccache='ccache '
        export CCACHE_NOHASHDIR=1 CCACHE_DEPEND=1 # Depend mode saves a preprocessor run on a cache miss.
    fi
    # Hundreds of programs are linked, so use the fastest installed linker. The list goes from slower to faster.
    for name in gold lld; do
        ! command -v "ld.$name" >/dev/null || linker=-fuse-ld=$name
    done
    linker="LDFLAGS=${LDFLAGS:+$LDFLAGS }$linker"
    optimized=(--enable-werror "CC=$ccache${CC:-cc}" 'CFLAGS=-O2 -g1' "$linker")
    quick=("${optimized[@]}" TEST_CFLAGS=-O0) # Optimizing the tests takes longer than it saves.
    clang=(--enable-werror "CC=${ccache}clang-22" 'CFLAGS=-O1 -gline-tables-only' TEST_CFLAGS=-O0 "$linker")
}

# If a build without -Werror printed a warning, remove all objects of the shared build. "tools/dev test --full=PARTS" and
# CI then compile them again with -Werror.
discard_unchecked_objects() {
    ! grep -qsE 'warning:|\[-W' "$unchecked_messages" || flock "$shared_build" make -s -C "$shared_build" clean-objects
    rm -f "$unchecked_messages"
}

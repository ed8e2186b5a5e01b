#!/usr/bin/env bash
# How tools/dev and tools/run-tests configure their builds. Sourced, not run.
# shellcheck disable=SC2034,SC2154 # Those scripts set $top, and use the other variables.

# "tools/dev build" and "test" share this directory, so that the product is compiled once. Both lock it while they build.
shared_build=$top/build
# Without --full, they accept warnings, because a newer compiler may have new ones. They append their messages to this file.
unchecked_messages=$shared_build/without-werror.out

# Set "optimized", "quick" and "clang" to arguments of configure, for the programs that are installed now.
choose_compilers() {
    local ccache='' linker='' name
    if command -v ccache >/dev/null; then
        ccache='ccache '
        export CCACHE_NOHASHDIR=1 CCACHE_DEPEND=1 # The second spares a miss the separate run of the preprocessor.
    fi
    # Hundreds of programs are linked. The last one of these that is installed is the fastest.
    for name in gold lld; do
        ! command -v "ld.$name" >/dev/null || linker=-fuse-ld=$name
    done
    linker="LDFLAGS=${LDFLAGS:+$LDFLAGS }$linker"
    optimized=(--enable-werror "CC=$ccache${CC:-cc}" 'CFLAGS=-O2 -g1' "$linker")
    quick=("${optimized[@]}" TEST_CFLAGS=-O0) # Optimizing the tests takes longer than it saves.
    clang=(--enable-werror "CC=${ccache}clang" 'CFLAGS=-O1 -gline-tables-only' "$linker")
}

# Remove the objects if one of them had a warning, so that --full=PARTS and CI compile them again with -Werror.
discard_unchecked_objects() {
    ! grep -qsE 'warning:|\[-W' "$unchecked_messages" || flock "$shared_build" make -s -C "$shared_build" clean-objects
    rm -f "$unchecked_messages"
}

#!/usr/bin/env bash
# Docker and Podman helpers for the scripts that source this file. Like tools/dev, those scripts run on the host, so
# they may use only what macOS has: bash 3.2 and POSIX tools.
# shellcheck disable=SC2034 # Those scripts use the variables.

top=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd -P)
node_image=localhost/holdfast
project=${COMPOSE_PROJECT_NAME:-deploy}

say() { printf '%s\n' "$@" >&2; }
die() {
    say "$@"
    exit 1
}
works() { "$@" >/dev/null 2>&1; }

# Set $compose to the Compose command of $engine.
find_compose() {
    for compose in "$engine compose" "$engine-compose"; do
        # shellcheck disable=SC2086 # $compose has one or two words.
        ! works $compose version || return 0
    done
    return 1
}

# find_engine [--compose]: set $engine to docker or podman, whichever works first.
find_engine() {
    local problem=''
    for engine in docker podman; do
        works command -v $engine || continue
        if ! works $engine info; then
            problem="$engine is installed, but \"$engine info\" fails. Start it, or get permission to use it, and try again."
        elif [ $# -gt 0 ] && ! find_compose; then
            problem="$engine is installed, but Compose is not. Install $engine-compose, and try again."
        else
            return 0
        fi
    done
    [ -z "$problem" ] || die "$problem"
    die 'To run Holdfast in containers, install one of these, and try again:' \
        '  Docker with Compose          https://docs.docker.com/get-docker/' \
        '  Podman and podman-compose    https://podman.io/docs/installation'
}

# build_image NAME FLAG...: build deploy/Containerfile as the image NAME, or exit.
build_image() {
    say "Building the image $1. This takes a few minutes the first time."
    # Use Docker's image format, because Podman's default format does not support health checks.
    (cd "$top" && BUILDAH_FORMAT=docker $engine build -f deploy/Containerfile -t "$@" . >&2) ||
        die "Could not build the image $1."
}

# pass_variables PATTERN: add the environment variables with matching names to the array "flags". Their values, which
# may be secret, stay out of the command line.
pass_variables() {
    local name
    for name in $(compgen -e); do
        [[ ! $name =~ ^($1)$ ]] || flags+=(-e "$name")
    done
}

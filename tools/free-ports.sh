#!/usr/bin/env bash
# Find and reserve free TCP ports for scripts. Sourced, not run.

# True if nothing listens on port $1. Reads the kernel's socket tables (state 0A is LISTEN), because a test connection
# would disturb the listener.
port_is_free() {
    local port
    port=$(printf '%04X' "$1")
    ! grep -qsE "^ *[0-9]+: [0-9A-F]+:$port [0-9A-F]+:0000 0A " /proc/net/tcp /proc/net/tcp6
}

# Claim port $1 and print it, or print an empty line if another test has claimed it. As in tests/lib/base/ports.c, the
# claim is the name of an abstract socket. A child process holds it until the reader of its output closes the pipe.
# The script needs only perl-base, which every Debian system has.
claim_port() {
    # shellcheck disable=SC2016 # Perl expands these variables.
    exec perl -MSocket -e '
        socket(my $claim, AF_UNIX, SOCK_STREAM, 0) or die "socket: $!";
        $| = 1;
        print bind($claim, pack("Sa*", AF_UNIX, "\0holdfast-port-$ARGV[0]")) ? "$ARGV[0]\n" : "\n";
        exit if fork;
        close STDERR;
        vec(my $output, 1, 1) = 1;
        select($output, undef, undef, undef);' "$1" </dev/null
}

# reserve PORT...: claim all of these ports or none, for as long as this script or one of its children runs.
reserve() {
    local wanted claimed claim claims=()
    for wanted; do
        exec {claim}< <(claim_port "$wanted")
        claims+=("$claim")
        read -r claimed <&"$claim" || exit 1 # Perl has failed, so trying other ports would not help.
        [ -z "$claimed" ] || continue
        for claim in "${claims[@]}"; do exec {claim}<&-; done
        return 1
    done
}

# Set the variable $1 to a free port, which no other test gets while this script runs.
take_port() {
    local claimed_port='' claim
    while :; do
        exec {claim}< <(claim_port $((10240 + RANDOM % 22000))) # Below the ephemeral port range.
        read -r claimed_port <&"$claim" || return 1
        [ -z "$claimed_port" ] || ! port_is_free "$claimed_port" || break
        exec {claim}<&-
    done
    printf -v "$1" %s "$claimed_port"
}

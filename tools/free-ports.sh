#!/usr/bin/env bash
# Ports that nobody listens on; for scripts, which read this file.

# Is nothing listening on port $1? The kernel's tables say so (0A: listening); a connection would disturb
# whoever does.
port_is_free() {
    local port
    port=$(printf '%04X' "$1")
    ! grep -qsE "^ *[0-9]+: [0-9A-F]+:$port [0-9A-F]+:0000 0A " /proc/net/tcp /proc/net/tcp6
}

# Print the port $1 if no other test has claimed it. As in tests/lib/base/ports.c, the claim is the name of an
# abstract socket. A child keeps that until nobody reads its output any more. Every Debian has this Perl.
claim_port() {
    # shellcheck disable=SC2016 # For Perl.
    exec perl -MSocket -e '
        socket(my $claim, AF_UNIX, SOCK_STREAM, 0) or die "socket: $!";
        $| = 1;
        print bind($claim, pack("Sa*", AF_UNIX, "\0holdfast-port-$ARGV[0]")) ? "$ARGV[0]\n" : "\n";
        exit if fork;
        close STDERR;
        vec(my $output, 1, 1) = 1;
        select($output, undef, undef, undef);' "$1" </dev/null
}

# reserve PORT...: claim all of them or none, for as long as this script or one of its children runs.
reserve() {
    local wanted claimed claim claims=()
    for wanted; do
        exec {claim}< <(claim_port "$wanted")
        claims+=("$claim")
        read -r claimed <&"$claim" || exit 1 # Perl has failed, and would for any other port.
        [ -z "$claimed" ] || continue
        for claim in "${claims[@]}"; do exec {claim}<&-; done
        return 1
    done
}

# Set the variable $1 to a free port, which no other test gets while this script runs.
take_port() {
    local claimed_port='' claim
    while :; do
        exec {claim}< <(claim_port $((10240 + RANDOM % 22000))) # Below those that connections get.
        read -r claimed_port <&"$claim" || return 1
        [ -z "$claimed_port" ] || ! port_is_free "$claimed_port" || break
        exec {claim}<&-
    done
    printf -v "$1" %s "$claimed_port"
}

#include "tests/lib/faults/wan.h"

#include <inttypes.h>
#include <setjmp.h>
#include <spawn.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

void wan_start(struct wan *wan)
{
    static char built[] = "./tools/compare/bench-wan";
    char *named = getenv("HOLDFAST_WAN");
    char *arguments[] = {named != NULL ? named : built, NULL};
    posix_spawn_file_actions_t actions;
    int pair[2];

    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair), 0);
    assert_int_equal(posix_spawn_file_actions_init(&actions), 0);
    assert_int_equal(posix_spawn_file_actions_adddup2(&actions, pair[1], STDIN_FILENO), 0);
    assert_int_equal(posix_spawn_file_actions_adddup2(&actions, pair[1], STDOUT_FILENO), 0);
    assert_int_equal(posix_spawn(&wan->pid, arguments[0], &actions, NULL, arguments, environ), 0);
    assert_int_equal(posix_spawn_file_actions_destroy(&actions), 0);
    assert_int_equal(close(pair[1]), 0);
    wan->socket = fdopen(pair[0], "r");
    assert_non_null(wan->socket);
}

uint64_t wan_command(struct wan *wan, const char *format, ...)
{
    char command[256];
    char response[512] = "no response";
    uint64_t number = 0;
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(command, sizeof command, format, arguments); /* Fits. */
    va_end(arguments);
    if (dprintf(fileno(wan->socket), "%s\n", command) < 0 ||
        fgets(response, sizeof response, wan->socket) == NULL ||
        // NOLINTNEXTLINE(bugprone-unchecked-string-to-number-conversion): it was printed as a u64.
        sscanf(response, "ok %" SCNu64, &number) != 1) {
        fail_msg("bench-wan: %s: %s", command, response);
    }
    return number;
}

void wan_stop(struct wan *wan)
{
    int status;

    if (wan->pid == 0) {
        return;
    }
    assert_int_equal(fclose(wan->socket), 0);
    assert_int_equal(waitpid(wan->pid, &status, 0), wan->pid);
    assert_int_equal(status, 0);
    wan->pid = 0;
}

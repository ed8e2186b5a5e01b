#include "tests/lib/api/cli_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/core/check.h"
#include "tools/commands/cli_catalog.h"

int cli_setup(void **state)
{
    struct cli_fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    f->cli.width = 1000; /* So that no line is broken. */
    *state = f;
    return 0;
}

int cli_teardown(void **state)
{
    struct cli_fixture *f = *state;

    for (size_t i = 0; i < f->n_servers; i++) {
        stub_server_close(f->servers[i]);
    }
    buffer_close(&f->cli.out);
    free(f);
    return 0;
}

struct stub_server *cli_serve(struct cli_fixture *f, const struct stub_step *script)
{
    struct stub_server *server = stub_server_open(script);

    f->servers[f->n_servers++] = server;
    strcat(f->endpoints, f->endpoints[0] == '\0' ? "" : ",");
    strcat(f->endpoints, stub_server_url(server));
    return server;
}

enum cli_exit cli_run_arguments(struct cli *cli, struct cli_options *options,
                                const char *const *first, va_list more)
{
    char *argv[32] = {(char *)"holdfast"};
    enum cli_action action;
    enum cli_exit code;
    int argc = 1;
    char *arg;

    CHECK(cli != NULL);
    for (; *first != NULL; first++) {
        argv[argc++] = (char *)(uintptr_t)*first;
    }
    while ((arg = va_arg(more, char *)) != NULL) {
        argv[argc++] = arg;
    }
    assert_int_equal(cli_options_parse(cli_catalog, argc, argv, options, &action, &cli->error),
                     STATUS_OK);
    assert_int_equal(action, CLI_RUN);
    cli->options = options;
    buffer_clear(&cli->out);
    cli->client = client_open(&options->endpoints,
                              cli_given(options, CLI_TIMEOUT) ? options->timeout_ms : PATIENCE_MS);
    code = options->command->run(cli);
    client_close(cli->client);
    buffer_append_byte(&cli->out, '\0');
    return code;
}

enum cli_exit cli_call(struct cli_fixture *f, ...)
{
    const char *const first[] = {"-e", f->endpoints, NULL};
    enum cli_exit code;
    va_list more;

    va_start(more, f);
    code = cli_run_arguments(&f->cli, &f->options, first, more);
    va_end(more);
    return code;
}

const char *cli_output(const struct cli_fixture *f)
{
    return (const char *)f->cli.out.data;
}

void cli_header_of(const char *request, const char *name, char value[64])
{
    char field[64];
    const char *found;

    (void)snprintf(field, sizeof field, "\r\n%s: ", name);
    found = strstr(request, field);
    assert_non_null(found);
    found += strlen(field);
    (void)snprintf(value, 64, "%.*s", (int)strcspn(found, "\r"), found);
}

void cli_assert_request(struct stub_server *server, size_t nth, const char *line, const char *body)
{
    const char *request = stub_server_request(server, nth);

    if (strncmp(request, line, strlen(line)) != 0 || strstr(request, body) == NULL) {
        fail_msg("%s", request);
    }
}

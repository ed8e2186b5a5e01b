/* A command of holdfast against servers that answer as they were told. */
#ifndef HOLDFAST_TESTS_LIB_CLI_FIXTURE_H
#define HOLDFAST_TESTS_LIB_CLI_FIXTURE_H

#include <stdarg.h>

#include "tests/lib/api/stub_server.h"
#include "tests/lib/base/patience.h"
#include "tools/cli/cli_run.h"

#define JSON "Content-Type: application/json\r\n"

/* PATIENCE_MS as the value of --timeout. Without that flag, requests have the same limit. */
#define CLI_QUOTE(number)   #number
#define CLI_MS_TEXT(number) CLI_QUOTE(number) "ms"
#define CLI_PATIENCE        CLI_MS_TEXT(PATIENCE_MS)

struct cli_fixture {
    struct stub_server *servers[2];
    size_t n_servers;
    struct cli_options options;
    struct cli cli;
    char endpoints[256];
};

int cli_setup(void **state);
int cli_teardown(void **state);

/* One more endpoint of the command. */
struct stub_server *cli_serve(struct cli_fixture *f, const struct stub_step *script);

/* Run the command with the arguments in @first and in @more, each up to a NULL. What it prints is
 * text in cli->out. */
enum cli_exit cli_run_arguments(struct cli *cli, struct cli_options *options,
                                const char *const *first, va_list more);
/* The same at the fixture's endpoints. */
enum cli_exit cli_call(struct cli_fixture *f, ...);
/* What it has printed. */
const char *cli_output(const struct cli_fixture *f);

void cli_assert_request(struct stub_server *server, size_t nth, const char *line, const char *body);
/* The value of the header @name in the request, as a copy in @value. */
void cli_header_of(const char *request, const char *name, char value[64]);

#endif

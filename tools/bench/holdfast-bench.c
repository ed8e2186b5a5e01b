/* holdfast-bench: how many requests a cluster answers, how fast, and how long a failover takes. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/core/version.h"
#include "base/os/files.h"
#include "base/core/memory.h"
#include "tools/bench/bench_chat.h"
#include "tools/bench/bench_failover.h"
#include "tools/bench/bench_load.h"
#include "tools/bench/bench_options.h"
#include "tools/bench/bench_report.h"

enum { EXIT_WELL = 0, EXIT_ERRORS = 1, EXIT_USAGE = 2 };

static int complain(const struct error *error, int exit_code)
{
    (void)fprintf(stderr, "holdfast-bench: %s\n", error->text);
    return exit_code;
}

static int run_load(const struct bench_options *options)
{
    struct bench_result *result = memory_new(sizeof *result);
    struct error error = {0};
    int exit_code = EXIT_WELL;

    if (bench_load_run(options, result, &error) != STATUS_OK) {
        exit_code = complain(&error, EXIT_ERRORS);
        goto out;
    }
    bench_report(options, result);
    if (bench_result_errors(result) > 0) {
        exit_code = EXIT_ERRORS;
    }
out:
    free(result);
    return exit_code;
}

static int run_tasks(const struct bench_options *options)
{
    struct bench_tasks_result *result = memory_new(sizeof *result);
    struct error error = {0};
    int exit_code = EXIT_ERRORS;

    if (options->duration_ms == 0) {
        (void)fprintf(stderr,
                      "holdfast-bench: the tasks workload requires a --duration greater than 0\n");
        free(result);
        return EXIT_USAGE;
    }
    if (bench_tasks_run(options, result, &error) != STATUS_OK) {
        (void)complain(&error, exit_code);
    } else {
        bench_report_tasks(options, result);
        exit_code = result->errors > 0 ? EXIT_ERRORS : EXIT_WELL;
    }
    free(result);
    return exit_code;
}

static int run_turns(const struct bench_options *options)
{
    struct bench_turns_result *result = memory_new(sizeof *result);
    struct error error = {0};
    int exit_code = EXIT_WELL;

    if (bench_turns_run(options, BENCH_TURNS_STALL_S, result, &error) != STATUS_OK) {
        exit_code = complain(&error, EXIT_ERRORS);
    } else {
        bench_report_turns(options, result);
    }
    if (result->stall.size > 0) {
        (void)fwrite(result->stall.data, 1, result->stall.size, stderr);
    }
    buffer_close(&result->stall);
    free(result);
    return exit_code;
}

static int print_text(const struct bench_options *options)
{
    struct bench_chat chat;
    struct slice text;
    bool is_written;

    bench_chat_init(&chat, options, 0);
    text = bench_chat_text(&chat);
    is_written = fwrite(text.data, 1, text.size, stdout) == text.size && fflush(stdout) == 0;
    if (!is_written) {
        perror("holdfast-bench: could not print the text");
    }
    bench_chat_close(&chat);
    return is_written ? EXIT_WELL : EXIT_ERRORS;
}

static int run(const struct bench_options *options, enum bench_action action)
{
    struct error error = {0};

    switch (action) {
    case BENCH_HELP:
        (void)fputs(bench_options_help(), stdout); /* Nobody to tell. */
        return EXIT_WELL;
    case BENCH_VERSION:
        (void)printf("holdfast-bench %s\n", version_with_commit);
        return EXIT_WELL;
    case BENCH_FAILOVER:
        if (bench_failover_run(options, &error) != STATUS_OK) {
            return complain(&error, EXIT_ERRORS);
        }
        return EXIT_WELL;
    case BENCH_PRINT_TEXT:
        return print_text(options);
    case BENCH_RUN:
        break;
    }
    if (strcmp(options->workload, BENCH_TURNS) == 0) {
        return run_turns(options);
    }
    return strcmp(options->workload, BENCH_TASKS) == 0 ? run_tasks(options) : run_load(options);
}

int main(int argc, char **argv)
{
    struct bench_options options;
    enum bench_action action;
    struct error error = {0};
    int exit_code;

    files_hold_standard();
    (void)signal(SIGPIPE, SIG_IGN); /* Writing to a broken connection gives a status. */
    if (bench_options_parse(argc, argv, &options, &action, &error) != STATUS_OK) {
        exit_code = complain(&error, EXIT_USAGE);
    } else {
        exit_code = run(&options, action);
    }
    bench_options_close(&options);
    return exit_code;
}

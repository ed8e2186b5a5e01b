/* The daemon's settings: where each value comes from, which wins, and what is refused. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "daemon/settings/options.h"
#include "daemon/settings/setting.h"

#define MAX_ARGS 16

struct fixture {
    struct options options;
    enum options_action action;
    struct error error;
    char path[64];
};

/* Parse the arguments up to the NULL. */
static enum status parse(struct fixture *f, ...)
{
    char *argv[MAX_ARGS] = {(char *)"holdfastd"};
    int argc = 1;
    va_list args;
    char *arg;

    va_start(args, f);
    while ((arg = va_arg(args, char *)) != NULL) {
        assert_true(argc < MAX_ARGS);
        argv[argc++] = arg;
    }
    va_end(args);
    options_close(&f->options);
    return options_parse(argc, argv, &f->options, &f->action, &f->error);
}

static void write_file(struct fixture *f, const char *text)
{
    FILE *file = fopen(f->path, "w");

    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof *f);
    int fd;

    assert_non_null(f);
    strcpy(f->path, "/tmp/holdfast-options-XXXXXX");
    fd = mkstemp(f->path);
    assert_true(fd >= 0);
    assert_int_equal(close(fd), 0);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    static const char *const variables[] = {"HOLDFAST_NAME",    "HOLDFAST_HEARTBEAT",
                                            "HOLDFAST_DATADIR", "HOLDFAST_ENDPOINTS",
                                            "HOLDFAST_ZONE",    "HOLDFAST_PORT_7080_TCP",
                                            "HOLDFAST_TOKEN"};
    struct fixture *f = *state;

    for (size_t i = 0; i < sizeof variables / sizeof variables[0]; i++) {
        assert_int_equal(unsetenv(variables[i]), 0);
    }
    assert_int_equal(unlink(f->path), 0);
    options_close(&f->options);
    free(f);
    return 0;
}

static void defaults_suffice_beside_a_name(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(parse(f, "--name", "n1", NULL), STATUS_OK);

    assert_int_equal(f->action, OPTIONS_RUN);
    assert_string_equal(f->options.name, "n1");
    assert_string_equal(f->options.api_address, "127.0.0.1:7080");
    assert_string_equal(f->options.peer_address, "127.0.0.1:7081");
    assert_int_equal(f->options.heartbeat_ms, 30);
    assert_int_equal(f->options.free_disk_floor_bytes, 256 << 20);
    assert_int_equal(f->options.scrub_interval_s, 3600);
    assert_null(f->options.initial_cluster);
}

static void a_node_joins_a_cluster_or_forms_one(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(parse(f, "--name", "n4", "--join", "http://h:7080", "--role", "standby",
                           "--zone", "z1", NULL),
                     STATUS_OK);
    assert_string_equal(f->options.join, "http://h:7080");
    assert_string_equal(f->options.role, "standby");
    assert_string_equal(f->options.zone, "z1");
    assert_int_equal(f->options.target_voters, 3);

    /* One command line for all starts of a node. */
    assert_int_equal(parse(f, "--name", "n4", "--join", "h", "--initial-cluster", "n4=h:1", NULL),
                     STATUS_OK);
    assert_int_equal(parse(f, "--name", "n4", "--join", "h", "--role", "Standby", NULL), STATUS_OK);
    assert_string_equal(f->options.role, "standby");
    assert_int_equal(parse(f, "--name", "n4", "--join", "h", "--role", "voter", NULL),
                     STATUS_INVALID);
    assert_non_null(strstr(f->error.text, "holdfast member promote"));
    assert_int_equal(parse(f, "--name", "n4", "--target-voters", "8", NULL), STATUS_INVALID);
}

static void leader_zones_are_a_list_of_names(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(parse(f, "--name", "n1", "--leader-zones", " a, B,,c ", NULL), STATUS_OK);
    assert_string_equal(f->options.leader_zones, "a, B,,c");
    assert_int_equal(parse(f, "--name", "n1", "--leader-zones", "a,east-*", NULL), STATUS_INVALID);
    assert_non_null(strstr(f->error.text, "--leader-zones: \"east-*\" is not a valid zone"));
    assert_int_equal(parse(f, "--name", "n1", "--leader-zones", ", ,", NULL), STATUS_INVALID);
}

static void the_console_is_on_or_off(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(parse(f, "--name", "n1", NULL), STATUS_OK);
    assert_string_equal(f->options.console, "on");
    assert_int_equal(parse(f, "--name", "n1", "--console", "off", NULL), STATUS_OK);
    assert_string_equal(f->options.console, "off");
    assert_int_equal(parse(f, "--name", "n1", "--console", "No", "--repair", "false", NULL),
                     STATUS_OK);
    assert_string_equal(f->options.console, "off");
    assert_string_equal(f->options.repair, "off");
    assert_int_equal(parse(f, "--name", "n1", "--repair", "true", NULL), STATUS_OK);
    assert_string_equal(f->options.repair, "on");
    assert_int_equal(parse(f, "--name", "n1", "--console", "never", NULL), STATUS_INVALID);
    assert_non_null(strstr(f->error.text, "is not on or off"));
}

static void a_flag_wins_over_a_variable_and_that_over_the_file(void **state)
{
    struct fixture *f = *state;

    write_file(f, "name = \"file\"\nheartbeat = 10\nelection-timeout = 1000\n");
    assert_int_equal(setenv("HOLDFAST_NAME", "variable", 1), 0);
    assert_int_equal(setenv("HOLDFAST_HEARTBEAT", "20", 1), 0);

    assert_int_equal(parse(f, "--config", f->path, "--name=flag", NULL), STATUS_OK);

    assert_string_equal(f->options.name, "flag");
    assert_int_equal(f->options.heartbeat_ms, 20);
    assert_int_equal(f->options.election_timeout_ms, 1000);
}

static void a_mistake_in_the_file_is_told_with_its_line(void **state)
{
    struct fixture *f = *state;
    char expected[192];

    write_file(f, "name = \"n1\" # a comment\n# more\nheartbeat = fast\n");
    assert_int_equal(parse(f, "--config", f->path, NULL), STATUS_INVALID);
    (void)snprintf(expected, sizeof expected,
                   "%s:3: heartbeat: \"fast\" is not a time like 500ms, 30s, 5m, 2h or 7d",
                   f->path);
    assert_string_equal(f->error.text, expected);

    write_file(f, "\nnmae = \"n1\"\n");
    assert_int_equal(parse(f, "--config", f->path, NULL), STATUS_INVALID);
    (void)snprintf(expected, sizeof expected, "%s:2: no such option 'nmae' (did you mean name?)",
                   f->path);
    assert_string_equal(f->error.text, expected);
}

static void a_missing_file_is_told_by_its_name(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(parse(f, "--config", "/nowhere/x.conf", NULL), STATUS_INVALID);
    assert_string_equal(f->error.text,
                        "could not read \"/nowhere/x.conf\": No such file or directory");
}

static void a_mistake_in_a_flag_or_variable_is_told_by_its_name(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(parse(f, "--name", "n1", "--api-threads", "many", NULL), STATUS_INVALID);
    assert_string_equal(f->error.text, "--api-threads: \"many\" is not a number");
    assert_int_equal(parse(f, "--name", "n1", "--api-threads", "257", NULL), STATUS_INVALID);
    assert_string_equal(f->error.text, "--api-threads: 257 is out of range (0 to 256)");
    assert_int_equal(parse(f, "--nome", "n1", NULL), STATUS_INVALID);
    assert_string_equal(f->error.text, "unknown flag \"--nome\": did you mean --name?");
    assert_int_equal(parse(f, "--name", NULL), STATUS_INVALID);
    assert_string_equal(f->error.text, "--name: missing value");
    assert_int_equal(parse(f, "--data-dir", "--name", "n1", NULL), STATUS_INVALID);
    assert_string_equal(f->error.text, "--data-dir: missing value before --name");
    assert_int_equal(parse(f, "--name", "n1", "again", NULL), STATUS_INVALID);
    assert_string_equal(f->error.text, "unexpected argument \"again\" (try --help)");
    assert_int_equal(setenv("HOLDFAST_NAME", "a b", 1), 0);
    assert_int_equal(parse(f, NULL), STATUS_INVALID);
    assert_non_null(strstr(f->error.text, "HOLDFAST_NAME: \"a b\" is not a valid name"));
}

static void addresses_get_their_default_port(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(parse(f, "--name", "n1", "--api-address", " n1", "--peer-address", "[::1]",
                           "--metrics-address", "n1", "--api-advertise", "n2:0", NULL),
                     STATUS_OK);
    assert_string_equal(f->options.api_address, "n1:7080");
    assert_string_equal(f->options.peer_address, "[::1]:7081");
    assert_string_equal(f->options.metrics_address, "n1:7082");
    assert_string_equal(f->options.api_advertise, "n2:0");
}

static void what_is_no_address_is_told_with_its_flag(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(parse(f, "--name", "n1", "--api-address", "::1", NULL), STATUS_INVALID);
    assert_non_null(strstr(f->error.text, "--api-address: \"::1\" is not HOST:PORT: "));
    assert_int_equal(parse(f, "--name", "n1", "--join", "n2, ftp://n3", NULL), STATUS_INVALID);
    assert_non_null(strstr(f->error.text, "--join: \"ftp://n3\" is not http://HOST:PORT: "));
}

static void times_have_their_old_unit_or_any(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(parse(f, "--name", "n1", "--scrub-interval", "60", "--heartbeat", "20",
                           "--archive-retention", "7", NULL),
                     STATUS_OK);
    assert_int_equal(f->options.scrub_interval_s, 60);
    assert_int_equal(f->options.heartbeat_ms, 20);
    assert_int_equal(f->options.archive_retention_days, 7);
    assert_int_equal(parse(f, "--name", "n1", "--scrub-interval", "2h", "--election-timeout", "1s",
                           "--archive-retention", "2w", NULL),
                     STATUS_OK);
    assert_int_equal(f->options.scrub_interval_s, 7200);
    assert_int_equal(f->options.election_timeout_ms, 1000);
    assert_int_equal(f->options.archive_retention_days, 14);
    assert_int_equal(parse(f, "--name", "n1", "--archive-retention", "12h", NULL), STATUS_INVALID);
    assert_string_equal(f->error.text, "--archive-retention: 12h is not a whole number of days");
    assert_int_equal(parse(f, "--name", "n1", "--heartbeat", "1m", NULL), STATUS_INVALID);
    assert_string_equal(f->error.text, "--heartbeat: 1m is out of range (5ms to 10s)");
}

static void waits_and_the_checkpoint_size_have_defaults_and_ranges(void **state)
{
    static const char *const ranges[][5] = {
        /* The flag, its least and its greatest value, and one beyond each. */
        {"--replace-lost-after", "5", "86400", "4", "86401"},
        {"--remove-temporary-after", "5", "86400", "4", "86401"},
        {"--receive-timeout", "1", "3600", "0", "3601"},
        {"--send-timeout", "1", "3600", "0", "3601"},
        {"--slow-request", "1", "3600000", "0", "3600001"},
        {"--reload-interval", "1", "10", "0", "11"},
        {"--memory-limit", "64M", "1T", "67108863", "much"},
        {"--checkpoint-size", "1M", "128M", "1048575", "134217729"},
    };
    struct fixture *f = *state;

    assert_int_equal(parse(f, "--name", "n1", NULL), STATUS_OK);
    assert_int_equal(f->options.replace_lost_s, 30);
    assert_int_equal(f->options.remove_temporary_s, 600);
    assert_int_equal(f->options.receive_timeout_s, 10);
    assert_int_equal(f->options.send_timeout_s, 30);
    assert_int_equal(f->options.reload_interval_s, 10);
    assert_int_equal(f->options.checkpoint_bytes, 0); /* The budget of memory decides. */
    for (size_t i = 0; i < sizeof ranges / sizeof *ranges; i++) {
        for (size_t k = 1; k <= 4; k++) {
            assert_int_equal(parse(f, "--name", "n1", ranges[i][0], ranges[i][k], NULL),
                             k <= 2 ? STATUS_OK : STATUS_INVALID);
        }
    }
}

static void every_setting_has_a_flag(void **state)
{
    struct fixture *f = *state;
    const struct setting *setting;
    char flag[64];

    for (size_t i = 0; (setting = setting_at(i)) != NULL; i++) {
        (void)snprintf(flag, sizeof flag, "--%s=1", setting->name);
        assert_int_equal(parse(f, flag, "--help", NULL), STATUS_OK);
    }
}

static void a_temporary_member_only_joins(void **state)
{
    static const char *const refused[][3] = {
        {"--zone=a", NULL, "--temporary requires --join"},
        {"--join=h2", "--initial-cluster=n1=h:1", "with --initial-cluster"},
        {"--join=h2", "--replace-lost", "with --replace-lost"},
        {"--join=h2", "--role=voter", "never votes"},
    };
    struct fixture *f = *state;

    assert_int_equal(parse(f, "--name", "n1", "--temporary", "--join=h2", "--role=standby", NULL),
                     STATUS_OK);
    assert_true(f->options.temporary);
    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++) {
        assert_int_equal(parse(f, "--name", "n1", "--temporary", refused[i][0], refused[i][1], NULL),
                         STATUS_INVALID);
        assert_non_null(strstr(f->error.text, refused[i][2]));
    }
}

static void paths_become_absolute(void **state)
{
    struct fixture *f = *state;
    char here[4096];
    char expected[4200];

    assert_non_null(getcwd(here, sizeof here));
    (void)snprintf(expected, sizeof expected, "%s/n1", here);
    assert_int_equal(parse(f, "--name", "n1", "--data-dir", "./n1", NULL), STATUS_OK);
    assert_string_equal(f->options.data_directory, expected);
    assert_int_equal(parse(f, "--name", "n1", "--d", "n1", NULL), STATUS_OK);
    assert_string_equal(f->options.data_directory, expected);
    assert_int_equal(parse(f, "--name", "n1", "--data-dir", "~/n1", NULL), STATUS_INVALID);
    assert_non_null(strstr(f->error.text, "use the full path"));
}

static void variables_may_be_quoted_or_empty(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(setenv("HOLDFAST_NAME", "\"n1\"\r\n", 1), 0);
    assert_int_equal(setenv("HOLDFAST_HEARTBEAT", "'20ms'", 1), 0);
    assert_int_equal(setenv("HOLDFAST_ZONE", "\"\"", 1), 0);
    assert_int_equal(parse(f, NULL), STATUS_OK);
    assert_string_equal(f->options.name, "n1");
    assert_int_equal(f->options.heartbeat_ms, 20);
    assert_null(f->options.zone);
}

static void mistyped_variables_are_warned_of(void **state)
{
    struct fixture *f = *state;
    const char *warnings;

    assert_int_equal(setenv("HOLDFAST_DATADIR", "/x", 1), 0);
    assert_int_equal(setenv("HOLDFAST_ENDPOINTS", "h", 1), 0);           /* Of the command line. */
    assert_int_equal(setenv("HOLDFAST_PORT_7080_TCP", "tcp://h", 1), 0); /* Of Kubernetes. */
    assert_int_equal(setenv("HOLDFAST_TOKEN", "t", 1), 0);
    assert_int_equal(setenv("HOLDFAST_ZONE", "", 1), 0);

    assert_int_equal(parse(f, "--name", "n1", NULL), STATUS_OK);

    assert_null(f->options.zone);
    buffer_append_byte(&f->options.warnings, '\0');
    warnings = (const char *)f->options.warnings.data;
    assert_non_null(
        strstr(warnings, "unknown variable HOLDFAST_DATADIR: did you mean HOLDFAST_DATA_DIR?\n"));
    assert_null(strstr(warnings, "HOLDFAST_ENDPOINTS"));
    assert_null(strstr(warnings, "HOLDFAST_TOKEN"));
    assert_null(strstr(warnings, "HOLDFAST_PORT_7080_TCP"));
}

static bool warns_of_unit(struct fixture *f)
{
    buffer_append_byte(&f->options.warnings, '\0');
    return strstr((const char *)f->options.warnings.data, "lack a unit") != NULL;
}

static void a_small_archive_limit_without_a_unit_is_ignored(void **state)
{
    static const struct {
        const char *text;
        uint64_t bytes;
        bool warns;
    } sizes[] = {
        {"0", 0, false},           {"1", 1, false},
        {"1.5", 0, true},          {"2", 0, true},
        {" 50 ", 0, true},         {"99999", 0, true},
        {"100000", 100000, false}, {"64K", 65536, false},
        {"50B", 50, false},        {" Auto", UINT64_MAX, false},
    };
    struct fixture *f = *state;

    assert_int_equal(setenv("HOLDFAST_ARCHIVE_LOCAL_SPACE", "50", 1), 0);
    assert_int_equal(parse(f, "--name=n1", NULL), STATUS_OK);
    assert_int_equal(f->options.archive_local_bytes, 0);
    assert_true(warns_of_unit(f));
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        assert_int_equal(parse(f, "--name=n1", "--archive-local-space", sizes[i].text, NULL),
                         STATUS_OK);
        assert_int_equal(f->options.archive_local_bytes, sizes[i].bytes);
        assert_int_equal(warns_of_unit(f), sizes[i].warns);
    }
    assert_int_equal(unsetenv("HOLDFAST_ARCHIVE_LOCAL_SPACE"), 0);
}

static void bytes_take_a_unit(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(parse(f, "--name", "n1", "--free-disk-floor", "2G", NULL), STATUS_OK);
    assert_true(f->options.free_disk_floor_bytes == 2ull << 30);
    assert_int_equal(parse(f, "--name", "n1", "--free-disk-floor", "99999999T", NULL),
                     STATUS_INVALID);
    assert_int_equal(parse(f, "--name", "n1", "--free-disk-floor", "1M", NULL), STATUS_INVALID);
    assert_int_equal(parse(f, "--name", "n1", "--free-disk-floor", "-1", NULL), STATUS_INVALID);
}

static void what_does_not_fit_together_is_refused(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(parse(f, NULL), STATUS_INVALID);
    assert_non_null(strstr(f->error.text, "--name is missing"));
    assert_int_equal(parse(f, "--name", "n1", "--heartbeat", "100", NULL), STATUS_INVALID);
    assert_non_null(strstr(f->error.text, "at least three times"));
}

static void a_flag_without_value_is_true(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(parse(f, "--name", "n1", "--allow-insecure-peers", NULL), STATUS_OK);
    assert_true(f->options.allow_insecure_peers);
    assert_int_equal(parse(f, "--name", "n1", "--allow-insecure-peers=false", NULL), STATUS_OK);
    assert_false(f->options.allow_insecure_peers);
    assert_int_equal(
        parse(f, "--name", "n1", "--allow-insecure-peers", "No", "--role", "auto", NULL),
        STATUS_OK);
    assert_false(f->options.allow_insecure_peers);
    assert_int_equal(parse(f, "--name", "n1", "--allow-insecure-peers=x", NULL), STATUS_INVALID);
}

static void help_and_version_need_nothing_else(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(parse(f, "--version", NULL), STATUS_OK);
    assert_int_equal(f->action, OPTIONS_VERSION);
    assert_int_equal(parse(f, "-h", NULL), STATUS_OK);
    assert_int_equal(f->action, OPTIONS_HELP);
    assert_int_equal(parse(f, "--check-config", "--name", "n1", NULL), STATUS_OK);
    assert_int_equal(f->action, OPTIONS_CHECK);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

static void a_list_that_is_given_twice_is_not_cut_silently(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(parse(f, "--name=n1", "--tls-names=a,b", "--tls-names=10.0.0.9",
                           "--proxies=10.0.0.5", "--proxies=10.0.0.6", "--archive=file:///a",
                           "--archive=file:///b", NULL),
                     STATUS_OK);
    assert_string_equal(f->options.tls_names, "a,b,10.0.0.9");
    assert_string_equal(f->options.proxies, "10.0.0.5,10.0.0.6");
    assert_string_equal(f->options.archive, "file:///b");
    assert_non_null(memmem(f->options.warnings.data, f->options.warnings.size, "--archive is", 12));

    assert_int_equal(parse(f, "--name=n1", "--tls-names=a:7080", NULL), STATUS_INVALID);
    assert_non_null(strstr(f->error.text, "--tls-names"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(defaults_suffice_beside_a_name),
        TEST(a_node_joins_a_cluster_or_forms_one),
        TEST(leader_zones_are_a_list_of_names),
        TEST(the_console_is_on_or_off),
        TEST(a_flag_wins_over_a_variable_and_that_over_the_file),
        TEST(a_mistake_in_the_file_is_told_with_its_line),
        TEST(a_missing_file_is_told_by_its_name),
        TEST(a_mistake_in_a_flag_or_variable_is_told_by_its_name),
        TEST(addresses_get_their_default_port),
        TEST(what_is_no_address_is_told_with_its_flag),
        TEST(times_have_their_old_unit_or_any),
        TEST(waits_and_the_checkpoint_size_have_defaults_and_ranges),
        TEST(paths_become_absolute),
        TEST(variables_may_be_quoted_or_empty),
        TEST(mistyped_variables_are_warned_of),
        TEST(bytes_take_a_unit),
        TEST(a_small_archive_limit_without_a_unit_is_ignored),
        TEST(what_does_not_fit_together_is_refused),
        TEST(a_flag_without_value_is_true),
        TEST(help_and_version_need_nothing_else),
        TEST(a_temporary_member_only_joins),
        TEST(every_setting_has_a_flag),
        cmocka_unit_test_setup_teardown(a_list_that_is_given_twice_is_not_cut_silently, setup,
                                        teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* The process: settings, log, signals, and the parts put together.
 *
 * 1. Settings are read and checked, and the process is prepared (signals, resources.h).
 * 2. The node opens its data directory and joins or forms the cluster, on threads of its own.
 * 3. The server opens its port; from now on clients are answered.
 * 4. The main thread waits for a signal, or for the node's word that it cannot go on.
 * 5. For --shutdown-delay, the node does not lead, and says that it is not ready, but serves on.
 * 6. The server stops accepting and answers what is in flight; the node hands leadership over,
 *    finishes, syncs and closes.
 *
 * What can go wrong: a failure before 4, or a node that cannot go on, is told, and ends the process
 * with a status that tells the supervisor whether a restart cures it. After damage, the process
 * restarts itself if the node can be repaired (repair.h). */
#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "api/server/server.h"
#include "base/core/check.h"
#include "base/core/incident.h"
#include "base/core/version.h"
#include "base/net/authority_file.h"
#include "base/os/files.h"
#include "base/os/log.h"
#include "base/os/saved_text.h"
#include "base/os/thread.h"
#include "base/os/usage.h"
#include "base/os/watchdog.h"
#include "daemon/bad_pages.h"
#include "daemon/dev.h"
#include "daemon/encryption.h"
#include "daemon/join.h"
#include "daemon/old_data.h"
#include "daemon/options.h"
#include "daemon/repair.h"
#include "daemon/resources.h"
#include "daemon/sentry/sentry.h"
#include "daemon/signals.h"
#include "daemon/start.h"
#include "daemon/supervisor.h"
#include "daemon/temporary.h"
#include "raft/node/node.h"
#include "storage/schema/feature.h"

/* In docs/operations.md. */
enum exit_status {
    EXIT_FAILED = 1,   /* Could not start, or something outside failed; the log says what. */
    EXIT_USAGE = 2,    /* A setting is wrong. */
    EXIT_DAMAGED = 3,  /* The data directory cannot be trusted: a restart does not cure it. */
    EXIT_REMOVED = 4,  /* No member any more, or of another cluster: a restart does not cure it. */
    EXIT_OUTDATED = 5, /* The cluster has features that only a later version knows. */
    EXIT_STUCK = 6,    /* The watchdog found a thread in an endless loop: a restart cures it. */
};

/* Requests in flight get this long to be answered when the process is asked to end. */
#define ANSWER_TIMEOUT_MS 2000

/* The process ends within 5 s of being asked to, whatever its parts do. */
#define SHUTDOWN_LIMIT_MS 4700
/* Then all is closed, but a look-up of a name may still hold up the C library's end. */
#define EXIT_LIMIT_MS 1000

/* Set when the process restarts itself: "drain" if a drain must stay, and else "start". */
#define RESTART_VARIABLE "_HOLDFASTD_RESTART"

struct process {
    const struct options *options;
    struct repair repair;
    pthread_t main_thread;
    struct budget budget;
    struct node *node;
    bool owns_drain; /* See struct node_options. */
    const char *temporary_directory; /* The data directory, with --temporary; else NULL. */
    atomic_bool ending; /* The node said that it cannot go on. */
    enum node_exit why; /* Written before ending is set, ... */
    struct error damage; /* ... and so is this: STATUS_OK unless a repair follows. */
};

/* --- Restarting --- */

/* For a signal handler, which cannot allocate them. */
static char **arguments;
static char **start_variables;
static atomic_bool is_stopping;

/* The environment with @mark, for free(). setenv() is not safe beside other threads. */
static char **variables_with(const char *mark)
{
    struct buffer variables = BUFFER_EMPTY;
    char **entry = environ;

    buffer_append(&variables, &mark, sizeof mark);
    do {
        if (*entry == NULL || strncmp(*entry, mark, strlen(RESTART_VARIABLE "=")) != 0) {
            buffer_append(&variables, entry, sizeof *entry);
        }
    } while (*entry++ != NULL);
    return (void *)variables.data;
}

/* Start this program again, as this process. What it holds is marked to close by that, its locks
 * with it; its threads end. Returns if that failed. */
static void start_again(bool owns_drain)
{
    char **variables =
        variables_with(owns_drain ? RESTART_VARIABLE "=drain" : RESTART_VARIABLE "=start");
    const char *cause;

    sentry_note_stop();
    (void)execve("/proc/self/exe", arguments, variables);
    cause = strerror(errno);
    free(variables);
    incident_report(INCIDENT_FATAL, "exit", "could not restart the process", NULL);
    log_error("daemon", "could not restart the process: %s", cause);
}

/* The main thread has met a bad page, so this runs in a signal handler. The next process finds the
 * mark, and repairs the node or refuses to start. */
static void end_in_handler(void)
{
    const struct error *error = bad_pages_found();

    log_write_in_handler(LOG_ERROR, error->text);
    if (error->status == STATUS_CORRUPT && !atomic_load(&is_stopping)) {
        (void)execve("/proc/self/exe", arguments, start_variables);
    }
    _exit(error->status == STATUS_CORRUPT ? EXIT_DAMAGED : EXIT_FAILED);
}

/* --- Failing --- */

static int exit_status_of(enum node_exit why)
{
    switch (why) {
    case NODE_EXIT_DAMAGED:
        return EXIT_DAMAGED;
    case NODE_EXIT_REMOVED:
        return EXIT_REMOVED;
    case NODE_EXIT_OUTDATED:
        return EXIT_OUTDATED;
    case NODE_EXIT_SETTINGS:
        return EXIT_USAGE;
    case NODE_EXIT_RESTART:
    case NODE_EXIT_RELOAD: /* If the program could not start itself. */
        return EXIT_FAILED;
    }
    return EXIT_FAILED;
}

/* Report why the process will exit. Returns @exit_status. */
static int fail(int exit_status, const struct error *error)
{
    sentry_note_failure(exit_status, error);
    log_error("daemon", "%s", error_quote(error));
    return exit_status;
}

/* Any thread: report damage, with what happens next or what to do. */
static void report_damage(struct process *process, const struct error *error)
{
    struct error why_not;
    struct error told = *error;

    if (repair_is_possible(process->options, error->text, &why_not)) {
        process->damage = *error;
        log_error("daemon", "%s; restarting to repair this node", error_quote(error));
        return;
    }
    if (error->status != STATUS_NOT_FOUND && strstr(error->text, IDENTITY_WHAT_TO_DO) == NULL) {
        (void)error_set(&told, error->status, /* Reported below. */
                        "%.270s; it cannot repair itself, because %.80s: " IDENTITY_WHAT_TO_DO,
                        error_quote(error), why_not.text);
    }
    (void)fail(EXIT_DAMAGED, &told); /* The main thread exits. */
    repair_advise(process->options);
}

/* After report_damage(). Returns if no repair follows. */
static void restart_to_repair(const struct process *process)
{
    struct error error;

    if (process->damage.status == STATUS_OK) {
        return;
    }
    if (identity_ensure_damaged(process->options->data_directory, process->damage.text, &error) !=
        STATUS_OK) {
        log_error("daemon", "%s", error.text);
        return;
    }
    start_again(false);
}

/* Any thread of the node. */
static void on_node_exit(void *data, enum node_exit why, const struct error *error)
{
    struct process *process = data;

    if (why == NODE_EXIT_RELOAD) {
        log_info("daemon", "%s", error->text);
    } else if (why == NODE_EXIT_REMOVED && process->temporary_directory != NULL) {
        log_warn("daemon",
                 "this temporary node is no longer a member; restarting with an empty state");
    } else if (why == NODE_EXIT_DAMAGED) {
        report_damage(process, error);
    } else {
        (void)fail(exit_status_of(why), error); /* The main thread exits. */
    }
    if (!atomic_load(&process->ending)) {
        process->why = why;
        atomic_store(&process->ending, true);
    }
    if (!pthread_equal(pthread_self(), process->main_thread)) { /* It would survive a restart. */
        CHECK(pthread_kill(process->main_thread, SIGUSR1) == 0);
    }
}

static enum status open_parts(const struct options *options, struct process *process,
                              struct node **node, struct server **server, struct error *error)
{
    const struct repair *repair = &process->repair;
    const bool has_set_aside = repair->cause[0] != '\0';
    const struct node_options node_options = {
        .name = options->name,
        .data_directory = options->data_directory,
        .peer_address = options->peer_address,
        .peer_advertise = options->peer_advertise,
        .api_address =
            options->api_advertise == NULL ? options->api_address : options->api_advertise,
        .is_api_exposed = start_exposes_api(options),
        .initial_cluster = repair->old_id != 0 ? NULL : options->initial_cluster,
        .joins = options->join != NULL || repair->old_id != 0,
        .replaces_lost = options->replace_lost || has_set_aside,
        .damage = has_set_aside ? repair->cause : NULL,
        .only_cluster = repair->old_id != 0 ? repair->cluster_id : NULL,
        .invitation = options->invitation,
        .zone = options->zone,
        .leader_zones = options->leader_zones,
        .target_voters = (unsigned)options->target_voters,
        .replace_dead_ms = options->replace_dead_s * 1000,
        .replace_lost_ms = options->replace_lost_s * 1000,
        .is_temporary = options->temporary,
        .owns_drain = process->owns_drain,
        .remove_temporary_ms = options->remove_temporary_s * 1000,
        .version = version_with_commit,
        .feature_level = FEATURE_LEVEL,
        .shown_level = (unsigned)options->feature_level,
        .feature_delay_ms = options->feature_delay_s * 1000,
        .transfer_rate = options->transfer_rate_bytes,
        .authority = options->authority,
        .authority_look_ms = (unsigned)options->reload_interval_s * 1000,
        .allow_insecure_peers = options->allow_insecure_peers,
        .election_timeout_ms = (unsigned)options->election_timeout_ms,
        .heartbeat_ms = (unsigned)options->heartbeat_ms,
        .checkpoint_bytes = options->checkpoint_bytes != 0 ? options->checkpoint_bytes
                                                           : process->budget.checkpoint_bytes,
        .free_disk_floor_bytes = options->free_disk_floor_bytes,
        .scrub_interval_s = options->scrub_interval_s,
        .archive = options->archive,
        .archive_key_file = options->archive_key_file,
        .archive_delta_ms = options->archive_interval_s * 1000,
        .archive_full_ms = options->archive_full_interval_s * 1000,
        .archive_retention_days = (unsigned)options->archive_retention_days,
        .archive_restore_target_ms = options->archive_restore_target_s * 1000,
        .archive_local_bytes = options->archive_local_bytes,
        .mirror = options->mirror,
        .budget = process->budget,
        .data = process,
        .on_exit = on_node_exit,
    };
    struct server_options server_options = {
        .address = options->api_address,
        .metrics_address = options->metrics_address,
        .threads = (unsigned)options->api_threads,
        .max_connections = (unsigned)options->max_connections,
        .idle_timeout_ms = (unsigned)options->idle_timeout_s * 1000,
        .receive_timeout_ms = (unsigned)options->receive_timeout_s * 1000,
        .send_timeout_ms = (unsigned)options->send_timeout_s * 1000,
        .slow_request_ms = (unsigned)options->slow_request_ms,
        .max_body_bytes = process->budget.body_bytes,
        .max_answer_bytes = process->budget.answer_bytes,
        .cors_origin = options->cors_origin,
        .is_console_off = strcmp(options->console, "off") == 0,
        .client_rate = options->client_rate,
        .proxies = options->proxies,
        .certificate_file = options->tls_certificate,
        .key_file = options->tls_key,
        .tls_names = options->tls_names,
        .certificate_look_ms = node_options.authority_look_ms,
        .advertised = node_options.api_address,
        .name = options->name,
        .version = version_with_commit,
    };
    char *local_socket;
    enum status status = node_open(&node_options, node, error);

    if (status != STATUS_OK) {
        return status;
    }
    process->node = *node;
    sentry_use_directory();
    resources_keep_memory(&process->budget);
    authority_file_note(options->data_directory, options->authority);
    local_socket = files_join(options->data_directory, "/api.sock");
    server_options.local_socket = local_socket;
    server_options.node = *node;
    server_options.store = node_store(*node);
    server_options.authority = node_authority(*node);
    status = server_open(&server_options, server, error);
    free(local_socket);
    if (status != STATUS_OK) {
        node_close(*node);
    }
    return status;
}

static void continue_after_restart(struct process *process)
{
    const char *mark = getenv(RESTART_VARIABLE);

    if (mark != NULL) {
        thread_set_name("holdfastd"); /* The kernel has named the process "exe". */
        process->owns_drain = strcmp(mark, "drain") == 0;
    }
}

/* A node that joins asks the members that it was told of, or remembers. */
static enum status open_join(const struct options *options, struct process *process,
                             struct node *node, struct join **join, struct error *error)
{
    const struct repair *repair = &process->repair;
    const char *given = repair->old_id != 0 ? (const char *)repair->members.data : options->join;
    const char *remembered = node_join_addresses(node);
    const struct join_options join_options = {
        .node = node,
        .members = given != NULL ? given : remembered,
        .name = options->name,
        .peer_address =
            options->peer_advertise == NULL ? options->peer_address : options->peer_advertise,
        .api_address =
            options->api_advertise == NULL ? options->api_address : options->api_advertise,
        .zone = options->zone,
        .role = options->role,
        .invitation = options->invitation,
        .replaces_lost = options->replace_lost,
        .damaged_id = repair->old_id,
        .has_damaged_log = repair->is_of_log,
        .is_temporary = options->temporary,
        .authority = node_authority(node),
        .data = process,
        .on_refused = on_node_exit,
    };

    if (given == NULL && remembered[0] == '\0') {
        return STATUS_OK;
    }
    return join_open(&join_options, join, error);
}

/* Could not be started. @otherwise: what is said of anything but settings and data. */
static int exit_status_of_error(const struct error *error, int otherwise)
{
    switch (error->status) {
    case STATUS_INVALID:
    case STATUS_PERMISSION:
        return EXIT_USAGE;
    case STATUS_IO:
        return EXIT_FAILED;
    case STATUS_CORRUPT:
        return EXIT_DAMAGED;
    case STATUS_CLOSED:
    case STATUS_MISMATCH:
        return EXIT_REMOVED;
    case STATUS_UNSUPPORTED:
        return EXIT_OUTDATED;
    default:
        return otherwise;
    }
}

/* The node said that it cannot go on, or a page could not be read. */
static bool is_over(void *data)
{
    const struct process *process = data;

    return bad_pages_found() != NULL || atomic_load(&process->ending);
}

/* The node has not failed: unless it is shutting down, it continues in a new process. */
static bool starts_over(const struct process *process)
{
    return bad_pages_found() == NULL &&
           (process->why == NODE_EXIT_RELOAD ||
            (process->why == NODE_EXIT_REMOVED && process->temporary_directory != NULL));
}

static void start_over(const struct process *process)
{
    struct error error;

    if (process->why == NODE_EXIT_RELOAD && process->temporary_directory != NULL &&
        temporary_keep(process->temporary_directory, &error) != STATUS_OK) {
        (void)fail(EXIT_FAILED, &error); /* The caller exits. */
        return;
    }
    start_again(node_owns_drain(process->node));
}

/* Nothing that the node says can be trusted any more; what is in flight stays open for its clients,
 * who ask another node. */
static void end_at_once(struct process *process)
{
    const struct error *bad_page = bad_pages_found();

    if (bad_page != NULL && bad_page->status != STATUS_CORRUPT) {
        log_error("daemon", "%s", bad_page->text);
        _exit(EXIT_FAILED);
    }
    if (bad_page != NULL && !atomic_load(&process->ending)) {
        on_node_exit(process, NODE_EXIT_DAMAGED, bad_page);
    }
    if (starts_over(process)) {
        start_over(process);
        _exit(EXIT_FAILED);
    }
    if (!atomic_load(&is_stopping)) {
        restart_to_repair(process);
    }
    if (process->why != NODE_EXIT_DAMAGED) { /* It must not serve, and its next start reports. */
        sentry_await_earlier();
    }
    _exit(exit_status_of(process->why));
}

/* The node or the server could not be opened. Returns the exit status, unless a repair follows. */
static int fail_to_open(struct process *process, struct error *error)
{
    if (error->status == STATUS_IO) {
        bad_pages_judge_start(error);
    }
    if (error->status != STATUS_CORRUPT) {
        return fail(exit_status_of_error(error, EXIT_FAILED), error);
    }
    if (!atomic_load(&process->ending)) { /* Else the node has reported it. */
        report_damage(process, error);
    }
    restart_to_repair(process);
    return EXIT_DAMAGED;
}

static enum status open_old_data(const struct process *process, struct old_data **old_data,
                                 struct error *error)
{
    const struct options *options = process->options;

    return process->repair.cause[0] == '\0'
               ? STATUS_OK
               : old_data_open(process->node, options->data_directory,
                               options->free_disk_floor_bytes, old_data, error);
}

static int run(struct process *process)
{
    const struct options *options = process->options;
    struct signals_guard guard;
    struct server *server;
    struct join *join = NULL;
    struct old_data *old_data = NULL;
    struct node *node;
    struct error error;
    bool continues = false; /* A temporary member: then it has to leave, even if stopped now. */
    int received;

    continue_after_restart(process);
    process->temporary_directory = options->temporary ? options->data_directory : NULL;
    if ((options->temporary &&
         temporary_prepare(options->data_directory, &continues, &error) != STATUS_OK) ||
        (!continues && signals_guard_start(&guard, &error) != STATUS_OK)) {
        return fail(exit_status_of_error(&error, EXIT_FAILED), &error);
    }
    if (open_parts(options, process, &node, &server, &error) != STATUS_OK) {
        return fail_to_open(process, &error);
    }
    if (open_join(options, process, node, &join, &error) != STATUS_OK ||
        open_old_data(process, &old_data, &error) != STATUS_OK) {
        sentry_exit(fail(EXIT_FAILED, &error));
        _exit(EXIT_FAILED); /* Nothing has begun that would have to end. */
    }
    if (!continues) {
        signals_guard_stop(&guard);
    }
    log_info("daemon", "started version=%s api={api_address}%s peer={peer_address}%s",
             version_with_commit, options->api_address, options->peer_address);
    supervisor_tell(SUPERVISOR_READY); /* With a quorum would be too late: the first node of a
                                          cluster would wait for the others to be started. */

    received = signals_wait(SIGNALS_FOREVER, is_over, process);
    if (received == 0) {
        end_at_once(process);
    }
    atomic_store(&is_stopping, true);
    signals_limit_end((unsigned)options->shutdown_delay_s * 1000 + SHUTDOWN_LIMIT_MS);
    supervisor_tell(SUPERVISOR_STOPPING);
    if (options->shutdown_delay_s > 0) {
        log_info("daemon", "shutting down in {delay_s}%llu s, or on the next signal signal=%d",
                 (unsigned long long)options->shutdown_delay_s, received);
        node_resign(node);
        if (signals_wait((unsigned)options->shutdown_delay_s, is_over, process) == 0 &&
            !starts_over(process)) {
            end_at_once(process);
        }
    }
    sentry_note_stop();
    log_info("daemon", "shutting down signal=%d", received);
    signals_limit_end(SHUTDOWN_LIMIT_MS);
    join_close(join);
    old_data_close(old_data);
    server_drain(server);
    server_close(server, ANSWER_TIMEOUT_MS);
    node_close(node);
    log_info("daemon", "stopped");
    signals_limit_end(EXIT_LIMIT_MS);
    return EXIT_SUCCESS;
}

/* Text from files and arguments: it must not move the cursor of who reads this. */
static void complain(const char *what, struct slice text)
{
    (void)fprintf(stderr, "holdfastd: %s", what);
    for (size_t i = 0; i < text.size; i++) {
        (void)fputc(text.data[i] < 0x20 || text.data[i] == 0x7f ? '?' : text.data[i], stderr);
    }
    (void)fputc('\n', stderr);
}

static void complain_of_all(const struct options *options)
{
    struct slice warnings = buffer_slice(&options->warnings);
    struct slice line;

    while (saved_text_next_line(&warnings, &line)) {
        complain("warning: ", line);
    }
}

static void log_warnings(const struct options *options)
{
    struct slice warnings = buffer_slice(&options->warnings);
    struct slice line;

    while (saved_text_next_line(&warnings, &line)) {
        log_warn("daemon", "%.*s", (int)line.size, (const char *)line.data);
    }
}

/* A log collector expects ECS also from a node that does not start. */
static void report_wrong_settings(const struct options *options, enum options_action action,
                                  const struct error *error)
{
    if (options->log_format != LOG_FORMAT_ECS || action != OPTIONS_RUN) {
        complain_of_all(options);
        complain("", slice_of_string(error->text));
        return;
    }
    log_configure(LOG_WARN, LOG_FORMAT_ECS);
    log_set_node(options->name == NULL ? "" : options->name);
    log_warnings(options);
    log_error("daemon", "%s", error->text);
}

static int check(struct options *options)
{
    struct error error;
    enum status status = start_prepare(options, &error);

    if (options->authority != NULL && authority_file_is_exposed(options->authority)) {
        buffer_append_format(&options->warnings,
                             "other users of this machine can read \"%s\" and use it to "
                             "impersonate the cluster: run \"chmod 600 %s\"\n",
                             options->authority, options->authority);
    }
    complain_of_all(options);
    if (status != STATUS_OK) {
        complain("", slice_of_string(error.text));
        return exit_status_of_error(&error, EXIT_USAGE);
    }
    (void)puts("the settings are valid");
    return EXIT_SUCCESS;
}

static int start(struct options *options, char **argv)
{
    static struct process process; /* Threads of a node that has failed to open may outlive this. */
    struct error error;
    enum status status;
    int result;

    process.options = options;
    process.main_thread = pthread_self();
    arguments = argv;
    start_variables = variables_with(RESTART_VARIABLE "=start");
    log_configure(options->log_level, options->log_format);
    log_set_node(options->name);
    signals_block();
    sentry_init(options);
    bad_pages_catch(options->data_directory, end_in_handler);
    usage_configure_memory_limit(options->memory_limit_bytes);
    process.budget = resources_prepare();
    sentry_start();
    if (repair_prepare(options, &process.repair, &error) != STATUS_OK) {
        return fail(exit_status_of_error(&error, EXIT_FAILED), &error);
    }
    status = start_prepare(options, &error);
    log_warnings(options);
    if (status == STATUS_IO) {
        bad_pages_judge_start(&error);
    }
    if (status != STATUS_OK) {
        return fail(exit_status_of_error(&error, EXIT_USAGE), &error);
    }
    if (encryption_make_authority(options, &error) != STATUS_OK ||
        watchdog_start(EXIT_STUCK, &error) != STATUS_OK) {
        return fail(exit_status_of_error(&error, EXIT_FAILED), &error);
    }
    result = run(&process);
    repair_close(&process.repair);
    return result;
}

static int start_dev(const struct options *options)
{
    struct error error;
    int result;

    log_configure(options->log_level, options->log_format);
    log_set_node(options->name);
    log_warnings(options);
    if (dev_run(options, &result, &error) != STATUS_OK) {
        complain("", slice_of_string(error.text));
        return error.status == STATUS_INVALID ? EXIT_USAGE : EXIT_FAILED;
    }
    return result;
}

int main(int argc, char **argv)
{
    enum options_action action = OPTIONS_RUN;
    struct options options;
    struct error error;
    int result = EXIT_SUCCESS;

    files_hold_standard();
    if (options_parse(argc, argv, &options, &action, &error) != STATUS_OK) {
        report_wrong_settings(&options, action, &error);
        options_close(&options);
        return EXIT_USAGE;
    }
    switch (action) {
    case OPTIONS_HELP:
        options_print_help();
        break;
    case OPTIONS_VERSION:
        (void)printf("holdfastd %s\n", version_with_commit);
        break;
    case OPTIONS_CHECK:
        result = check(&options);
        break;
    case OPTIONS_DEV:
        result = start_dev(&options);
        break;
    case OPTIONS_RUN:
    default:
        result = start(&options, argv);
        sentry_exit(result);
        break;
    }
    options_close(&options);
    return result;
}

/* Reads the export file twice. The first pass compares each selected session or item with its
 * current version in the cluster, and records the result as one byte in a temporary file. The
 * second pass sends those that must be written. A selected session brings its items along. */
#include "tools/tenant/restore_objects.h"

#include <inttypes.h>
#include <unistd.h>

#include "base/os/files.h"
#include "storage/json/document.h"
#include "storage/schema/session_item_key.h"
#include "tools/backup/cli_archive.h"
#include "tools/client/interruption.h"
#include "tools/tenant/import_target.h"
#include "tools/tenant/importer.h"
#include "tools/tenant/live_object.h"

struct plan {
    struct cli *cli;
    const char *ns;
    bool overwrites;
    /* The revision before the first comparison. Objects changed later are never overwritten. */
    uint64_t revision;
    struct work_file states;
    uint64_t counts[LIVE_STATES];
    /* Whether each --session ([0][i]) and each --items prefix ([1][i]) matched a record in the
     * file. */
    bool was_found[2][CLI_MAX_REPEATS];
    enum live_state session_states[CLI_MAX_REPEATS]; /* Of each --session that was found. */
    bool is_in_session; /* The current lines belong to a selected session. */
    struct session_print session;
    uint64_t time_ms;      /* Time of the source's state. */
    struct user_set users; /* Users that own the selected objects. */
    struct progress progress;
    struct buffer line;
    enum cli_exit code; /* Exit status of the request that failed. */
};

static bool is_written(const struct plan *plan, enum live_state state)
{
    return state == LIVE_MISSING || (state == LIVE_DIFFERS && plan->overwrites);
}

/* The position of @id among the --session options, or their number if it is not one of them. */
static size_t find_session(const struct plan *plan, struct slice id)
{
    const struct cli_texts *sessions = &plan->cli->options->sessions;
    size_t i = 0;

    while (i < sessions->count && !slice_equals_string(id, sessions->list[i])) {
        i++;
    }
    return i;
}

/* The state of the selected session to which @record belongs as an item, or NULL. A file's sessions
 * precede its items, so that state is known. */
static const enum live_state *session_state_of(const struct plan *plan,
                                               const struct import_record *record)
{
    const size_t n = plan->cli->options->sessions.count;
    const size_t i = record->kind == IMPORT_ITEM
                         ? find_session(plan, session_item_key_owner(record->item.key))
                         : n;

    return i < n && plan->was_found[0][i] ? &plan->session_states[i] : NULL;
}

static bool is_selected(struct plan *plan, const struct import_record *record)
{
    const enum live_state *session = session_state_of(plan, record);
    const bool is_item = record->kind == IMPORT_ITEM;
    const struct cli_options *options = plan->cli->options;
    const struct cli_texts *texts = is_item ? &options->item_prefixes : &options->sessions;
    bool is_found = false;

    for (size_t i = 0; (is_item || record->kind == IMPORT_SESSION) && i < texts->count; i++) {
        const struct slice text = slice_of_string(texts->list[i]);

        if (is_item ? slice_starts_with(record->item.key, text)
                    : slice_equals(record->session.id, text)) {
            is_found = plan->was_found[is_item][i] = true;
        }
    }
    /* A session that differs and is kept gets no items: it may have been cleared since, or may be
     * another user's session with the same id. */
    return is_found || (session != NULL && (*session == LIVE_SAME || is_written(plan, *session)));
}

static bool belongs_to_session(const struct import_record *record)
{
    return record->kind == IMPORT_EVENT || record->kind == IMPORT_EVENT_ID;
}

/* --- Comparing --- */

static enum status note(struct plan *plan, enum import_kind kind, struct slice name,
                        enum live_state state, struct error *error)
{
    const char *action = state == LIVE_MISSING ? "restore"
                         : plan->overwrites    ? "overwrite"
                                               : "keep";
    const uint8_t byte = (uint8_t)state;
    struct buffer *line = &plan->line;

    if (plan->code != CLI_OK) {
        return STATUS_IO;
    }
    plan->counts[state]++;
    buffer_clear(line);
    if (state != LIVE_SAME && plan->cli->options->as_json) {
        buffer_append_format(line, "{\"action\":\"%s\",\"kind\":\"%s\",\"name\":", action,
                             export_kind_name(kind));
        document_write_string(name, line);
        buffer_append_string(line, "}\n");
    } else if (state != LIVE_SAME) {
        buffer_append_format(line, "%-9s  %-7s  ", action, export_kind_name(kind));
        text_append_escaped(line, name, TEXT_LINE);
        if (kind == IMPORT_SESSION) {
            buffer_append_format(line, " (events: %" PRIu64 ")", plan->session.n_events);
        }
        buffer_append_byte(line, '\n');
    }
    if (line->size > 0) {
        progress_end(&plan->progress);
        if (files_write(STDOUT_FILENO, buffer_slice(line), "standard output", error) != STATUS_OK) {
            return error->status;
        }
    }
    return interruption_check(error) == STATUS_OK
               ? work_file_write(&plan->states, slice_of(&byte, 1), error)
               : STATUS_CANCELED;
}

static enum status compare_session(struct plan *plan, struct error *error)
{
    if (!plan->is_in_session) {
        return STATUS_OK;
    }
    const struct slice id = slice_of_string((const char *)plan->session.id.data);
    enum live_state *state = &plan->session_states[find_session(plan, id)];

    plan->is_in_session = false;
    plan->code = live_session_compare(plan->cli, plan->ns, &plan->session, state);
    return note(plan, IMPORT_SESSION, id, *state, error);
}

/* True for an item of a selected session that the cluster lacks. The cluster may still have that
 * item, but its purge would delete it even after the restore, unless it is written again. */
static bool is_being_purged(const struct plan *plan, const struct import_record *record)
{
    const enum live_state *session = session_state_of(plan, record);

    return session != NULL && *session == LIVE_MISSING;
}

static enum status compare_record(void *data, const struct import_record *record,
                                  const struct export_text *line, struct error *error)
{
    struct plan *plan = data;
    enum live_state state = LIVE_MISSING;
    enum status status;

    (void)line;
    if (belongs_to_session(record)) {
        if (plan->is_in_session && record->kind == IMPORT_EVENT) {
            session_print_add(&plan->session, &record->event.row);
        }
        return STATUS_OK;
    }
    status = compare_session(plan, error);
    if (status != STATUS_OK || !is_selected(plan, record)) {
        return status;
    }
    if (record->kind == IMPORT_SESSION) {
        user_set_add(&plan->users, record->session.user_id);
        session_print_begin(&plan->session, &record->session);
        plan->is_in_session = true;
        return STATUS_OK;
    }
    user_set_add(&plan->users, record->item.user_id);
    if (!is_being_purged(plan, record)) {
        plan->code = live_item_compare(plan->cli, plan->ns, &record->item, &state);
    }
    return note(plan, IMPORT_ITEM, record->item.key, state, error);
}

static enum cli_exit read_revision(struct plan *plan)
{
    struct client_request request = importer_request(plan->cli, "GET", plan->ns, "/items?limit=1");
    struct client_answer answer;
    const enum cli_exit code = cli_send(plan->cli, &request, &answer);

    if (code != CLI_OK) {
        return code;
    }
    client_answer_close(&answer);
    return cli_archive_parse_number(answer.revision, &plan->revision)
               ? CLI_OK
               : cli_fail(plan->cli, CLI_FAILURE,
                          "the response has no Holdfast-Revision header: is a proxy removing it?");
}

/* Fail because the source lacks the session @id. If the cluster lacks it too, append the cluster's
 * "not found" message. It may say when the session was deleted, which helps to choose a time. */
static enum cli_exit refuse_session(struct plan *plan, const char *id)
{
    struct cli *cli = plan->cli;
    json_t *live;
    const enum cli_exit code = live_session_get(cli, plan->ns, id, &live);
    const struct error now = cli->error;

    if (code == CLI_OK) {
        json_decref(live);
    }
    return cli_fail(cli, CLI_NOT_FOUND,
                    "the source has no session \"%s\": choose another time or source%s%s", id,
                    code == CLI_NOT_FOUND ? "; in the cluster, " : "",
                    code == CLI_NOT_FOUND ? now.text : "");
}

static enum cli_exit check_all_found(struct plan *plan)
{
    const struct cli_options *options = plan->cli->options;

    for (size_t i = 0; i < options->sessions.count; i++) {
        if (!plan->was_found[0][i]) {
            return refuse_session(plan, options->sessions.list[i]);
        }
    }
    for (size_t i = 0; i < options->item_prefixes.count; i++) {
        if (!plan->was_found[1][i]) {
            return cli_fail(plan->cli, CLI_NOT_FOUND,
                            "the source has no item whose key starts with \"%s\": choose another "
                            "time or source",
                            options->item_prefixes.list[i]);
        }
    }
    return CLI_OK;
}

static enum cli_exit check_erasures(void *data)
{
    const struct plan *plan = data;

    return import_target_check_erasures(plan->cli, plan->ns, plan->time_ms, &plan->users, true);
}

static enum cli_exit compare_all(struct plan *plan, struct export_file *file)
{
    struct error *error = &plan->cli->error;
    enum status status = work_file_open(&plan->states, file->work_directory, error);

    progress_begin(&plan->progress, "comparing");
    if (status == STATUS_OK) {
        status = export_file_each(file, &plan->progress, compare_record, plan, error);
    }
    if (status == STATUS_OK) {
        status = compare_session(plan, error);
    }
    if (status == STATUS_OK) {
        status = work_file_rewind(&plan->states, error);
    }
    if (status != STATUS_OK) {
        return plan->code != CLI_OK ? plan->code : cli_archive_exit(status);
    }
    return check_all_found(plan);
}

/* --- Writing --- */

static enum status choose(void *data, const struct import_record *record, uint64_t *replaces,
                          struct error *error)
{
    struct plan *plan = data;
    uint8_t state;
    enum status status;

    if (belongs_to_session(record)) {
        return plan->is_in_session ? STATUS_OK : STATUS_END;
    }
    plan->is_in_session = false;
    status =
        is_selected(plan, record) ? work_file_read(&plan->states, &state, 1, error) : STATUS_END;
    if (status != STATUS_OK || !is_written(plan, state)) {
        return status == STATUS_OK ? STATUS_END : status;
    }
    plan->is_in_session = record->kind == IMPORT_SESSION;
    *replaces = state == LIVE_DIFFERS || is_being_purged(plan, record) ? plan->revision : 0;
    return STATUS_OK;
}

static void print_summary(const struct plan *plan, uint64_t n_written)
{
    const uint64_t *counts = plan->counts;
    struct buffer *out = &plan->cli->out;

    if (plan->cli->options->as_json) {
        buffer_append_format(out,
                             "{\"missing\":%" PRIu64 ",\"different\":%" PRIu64
                             ",\"unchanged\":%" PRIu64 ",\"written\":%" PRIu64 "}\n",
                             counts[LIVE_MISSING], counts[LIVE_DIFFERS], counts[LIVE_SAME],
                             n_written);
        return;
    }
    buffer_append_format(out,
                         "%" PRIu64 " missing, %" PRIu64 " different, %" PRIu64
                         " unchanged; %" PRIu64 " written\n",
                         counts[LIVE_MISSING], counts[LIVE_DIFFERS], counts[LIVE_SAME], n_written);
    if (counts[LIVE_DIFFERS] > 0 && !plan->overwrites) {
        buffer_append_string(out, "To replace the ones that differ, add --overwrite.\n");
    }
}

static enum cli_exit write_all(struct plan *plan, struct export_file *file, uint64_t n_wanted)
{
    struct importer importer = {.cli = plan->cli,
                                .ns = plan->ns,
                                .mode = "merge",
                                .choose = choose,
                                .check_erasures = check_erasures,
                                .data = plan};
    const enum cli_exit code = importer_run(&importer, file);
    const uint64_t n_left_out = importer.n_reported + importer.n_expired;

    if (code != CLI_OK) {
        return code;
    }
    print_summary(plan, n_wanted - n_left_out);
    return n_left_out == 0 ? CLI_OK
                           : cli_fail(plan->cli, CLI_CONFLICT,
                                      "%" PRIu64 " of %" PRIu64 " sessions and items were skipped",
                                      n_left_out, n_wanted);
}

enum cli_exit restore_objects(struct cli *cli, const char *ns, struct export_file *file,
                              bool *needs_yes)
{
    struct plan plan = {.cli = cli,
                        .ns = ns,
                        .time_ms = file->header.time_ms,
                        .overwrites = cli_given(cli->options, CLI_OVERWRITE)};
    enum cli_exit code = read_revision(&plan);
    uint64_t n_wanted;

    if (code == CLI_OK) {
        code = compare_all(&plan, file);
    }
    if (code == CLI_OK) {
        code = check_erasures(&plan);
    }
    n_wanted = plan.counts[LIVE_MISSING] + (plan.overwrites ? plan.counts[LIVE_DIFFERS] : 0);
    *needs_yes = n_wanted > 0 && !cli_given(cli->options, CLI_YES);
    if (code == CLI_OK && n_wanted > 0 && !*needs_yes) {
        code = write_all(&plan, file, n_wanted);
    } else if (code == CLI_OK) {
        print_summary(&plan, 0);
    }
    work_file_close(&plan.states);
    session_print_close(&plan.session);
    buffer_close(&plan.line);
    return code;
}

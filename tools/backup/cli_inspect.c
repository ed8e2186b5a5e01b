/* holdfast recover --inspect: compares data directories, including damaged ones. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/core/memory.h"
#include "base/os/files.h"
#include "tools/backup/cli_archive.h"
#include "tools/backup/cli_offline.h"

#define SET_ASIDE "/set-aside"

struct row {
    char *directory;
    /* True for a directory on the command line; false for its set-aside/ subdirectory, which
     * gets the next row. */
    bool is_given;
    struct error error; /* Why the directory cannot be recovered; STATUS_OK if it can. */
    struct offline_facts facts;
};

struct survey {
    struct row *rows;
    size_t n;
    const struct row *newest; /* Newest recoverable directory; NULL if there is none. */
    bool same_cluster;
};

static bool is_damaged(const struct row *row)
{
    return row->error.status == STATUS_CORRUPT || row->error.status == STATUS_MISMATCH ||
           row->error.status == STATUS_IO;
}

/* --- Inspecting the directories --- */

static void add_rows(struct survey *survey, const char *directory)
{
    struct row *row = &survey->rows[survey->n++];
    char *aside = files_join(directory, SET_ASIDE);
    char reason[ERROR_MAX_TEXT];
    struct error error;

    row->directory = memory_copy_string(directory);
    row->is_given = true;
    if (identity_read_mark(directory, IDENTITY_DAMAGED, reason)) {
        (void)error_set(&row->error, STATUS_CORRUPT, "\"%s\" is marked as damaged: %s", directory,
                        reason);
    } else if (cli_offline_inspect(directory, &row->facts, &error) != STATUS_OK) {
        row->error = error;
    }
    if (is_damaged(row)) {
        offline_survey(directory, &row->facts);
    }
    if (!identity_read_mark(aside, IDENTITY_DAMAGED, reason)) {
        free(aside);
        return;
    }
    row = &survey->rows[survey->n++];
    row->directory = aside;
    (void)error_set(&row->error, STATUS_CORRUPT, "\"%s\" was set aside: %s", aside, reason);
    offline_survey(aside, &row->facts);
}

static void find_newest(struct survey *survey)
{
    survey->same_cluster = true;
    for (size_t i = 0; i < survey->n; i++) {
        const struct row *row = &survey->rows[i];

        if (row->error.status != STATUS_OK) {
            continue;
        }
        if (survey->newest != NULL && strcmp(row->facts.identity.cluster_id,
                                             survey->newest->facts.identity.cluster_id) != 0) {
            survey->same_cluster = false;
        }
        if (survey->newest == NULL || offline_is_newer(&row->facts, &survey->newest->facts)) {
            survey->newest = row;
        }
    }
}

static bool is_newest(const struct survey *survey, const struct row *row)
{
    return survey->same_cluster && row == survey->newest;
}

static bool is_ahead(const struct survey *survey, const struct row *row)
{
    const char *cluster_id = row->facts.identity.cluster_id;

    return is_damaged(row) && survey->newest != NULL &&
           (cluster_id[0] == '\0' ||
            strcmp(cluster_id, survey->newest->facts.identity.cluster_id) == 0) &&
           offline_is_newer(&row->facts, &survey->newest->facts);
}

/* --- Printing --- */

static json_t *unusable_to_json(const struct survey *survey, const struct row *row)
{
    const struct offline_facts *facts = &row->facts;
    struct buffer text = BUFFER_EMPTY;
    json_t *json;

    text_append_escaped(&text, slice_of_string(row->error.text), TEXT_LINE);
    json = json_pack("{s:s, s:s%, s:b, s:s, s:s, s:I, s:I, s:b}", "data_dir", row->directory,
                     "error", text.data, text.size, "damaged", is_damaged(row), "name",
                     facts->identity.name, "cluster_id", facts->identity.cluster_id, "last_index",
                     (json_int_t)facts->last_index, "last_term", (json_int_t)facts->last_term,
                     "ahead", is_ahead(survey, row));
    buffer_close(&text);
    return json;
}

static void print_json(struct cli *cli, const struct survey *survey)
{
    json_t *usable = json_array();
    json_t *unusable = json_array();
    json_t *json;

    for (size_t i = 0; i < survey->n; i++) {
        const struct row *row = &survey->rows[i];

        if (row->error.status == STATUS_OK) {
            (void)json_array_append_new(usable,
                                        cli_offline_facts_to_json(row->directory, &row->facts));
        } else {
            (void)json_array_append_new(unusable, unusable_to_json(survey, row));
        }
    }
    json = json_pack("{s:o, s:o, s:s?}", "directories", usable, "unusable", unusable, "newest",
                     survey->newest != NULL && survey->same_cluster ? survey->newest->directory
                                                                    : NULL);
    cli_print_json(cli, json);
    json_decref(json);
}

static void add_number(struct table *table, uint64_t number, bool is_known)
{
    if (is_known) {
        table_add_format(table, "%" PRIu64, number);
    } else {
        table_add_string(table, "-");
    }
}

static const char *remark_of(const struct survey *survey, const struct row *row)
{
    if (row->error.status != STATUS_OK) {
        return is_damaged(row) ? "damaged" : "unreadable";
    }
    return row->facts.unfinished.is_there ? "unfinished" : is_newest(survey, row) ? "newest" : "";
}

static void print_table(struct cli *cli, const struct survey *survey)
{
    static const char *const heading[] = {"DIRECTORY", "NODE", "REVISION", "EXECUTED", "LOG END",
                                          "TERM",      "TIME", "",         NULL};
    struct table table;
    char time_text[TEXT_TIME_BYTES];

    table_init(&table, heading);
    for (size_t i = 0; i < survey->n; i++) {
        const struct row *row = &survey->rows[i];
        const struct offline_facts *facts = &row->facts;
        const bool has_state = row->error.status == STATUS_OK;
        const bool has_log = has_state || (is_damaged(row) && facts->last_index > 0);

        text_time(facts->time_ms, time_text);
        table_add_string(&table, row->directory);
        table_add_string(&table, facts->identity.name[0] == '\0' ? "-" : facts->identity.name);
        add_number(&table, facts->state.revision, has_state);
        add_number(&table, facts->state.applied_index, has_state);
        add_number(&table, facts->last_index, has_log);
        add_number(&table, facts->last_term, has_log);
        table_add_string(&table, has_state ? time_text : "-");
        table_add_string(&table, remark_of(survey, row));
    }
    cli_print_table(cli, &table);
}

static void print_warnings(struct buffer *out, const struct survey *survey)
{
    for (size_t i = 0; i < survey->n; i++) {
        const struct row *row = &survey->rows[i];

        if (row->error.status == STATUS_OK) {
            cli_offline_append_doubt(out, &row->facts);
            continue;
        }
        buffer_append_string(out, "warning: ");
        text_append_escaped(out, slice_of_string(row->error.text), TEXT_LINE);
        buffer_append_byte(out, '\n');
        if (is_ahead(survey, row)) {
            buffer_append_string(out, "warning: the damaged ");
            text_append_escaped(out, slice_of_string(row->directory), TEXT_LINE);
            buffer_append_string(out,
                                 " is ahead of the others, which may lack acknowledged writes; "
                                 "the archive may have them\n");
        }
    }
    if (!survey->same_cluster) {
        buffer_append_string(out, "warning: these data directories belong to different "
                                  "clusters, so they cannot be compared\n");
    }
}

static enum cli_exit inspect(struct cli *cli, struct survey *survey)
{
    const struct cli_options *options = cli->options;
    const struct row *failed = NULL;

    if (options->n_operands == 0) {
        add_rows(survey, options->values[CLI_DATA_DIR]);
    }
    for (size_t i = 0; i < options->n_operands; i++) {
        add_rows(survey, options->operands[i]);
    }
    find_newest(survey);
    for (size_t i = 0; i < survey->n && failed == NULL; i++) {
        if (survey->rows[i].is_given && survey->rows[i].error.status != STATUS_OK) {
            failed = &survey->rows[i];
        }
    }
    if (failed == NULL || survey->n > 1 || is_damaged(failed)) {
        if (options->as_json) {
            print_json(cli, survey);
        } else {
            print_table(cli, survey);
            print_warnings(&cli->out, survey);
        }
    }
    if (failed == NULL) {
        return CLI_OK;
    }
    cli->error = failed->error;
    return cli_archive_exit(failed->error.status);
}

enum cli_exit cli_inspect(struct cli *cli)
{
    const struct cli_options *options = cli->options;
    struct survey survey = {.n = 0};
    enum cli_exit code;

    if (options->n_operands == 0 && !cli_given(options, CLI_DATA_DIR)) {
        return cli_fail(cli, CLI_USAGE, "specify the data directories to inspect");
    }
    survey.rows = memory_new_zeroed(2 * (options->n_operands + 1), sizeof *survey.rows);
    code = inspect(cli, &survey);
    for (size_t i = 0; i < survey.n; i++) {
        free(survey.rows[i].directory);
    }
    free(survey.rows);
    return code;
}

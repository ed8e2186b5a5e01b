/* Generates holdfast's help text, 80 columns wide, from the command and flag tables. */
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "storage/schema/tasks/new_task.h"
#include "tools/cli/cli_command.h"

#define WIDTH 80
#define LEFT  28 /* Width of the column of command and flag names. */

/* Append @text, word-wrapped at WIDTH. @column is the current output column; continuation lines
 * are indented by @indentation. Never breaks before a dash, which would look like a flag. */
static void append_wrapped(struct buffer *out, const char *text, size_t column, int indentation)
{
    while (*text != '\0') {
        size_t size = strcspn(text, " \n");

        while (text[size] == ' ' && text[size + 1] == '-') {
            size += 1 + strcspn(text + size + 1, " \n");
        }
        if (column + size > WIDTH && column > (size_t)indentation) {
            out->size -= out->data[out->size - 1] == ' ' ? 1 : 0;
            buffer_append_format(out, "\n%*s", indentation, "");
            column = (size_t)indentation;
        }
        buffer_append(out, text, size);
        column += size;
        text += size;
        if (*text != '\0') {
            buffer_append_byte(out, ' ');
            column++;
            text++;
        }
    }
    buffer_append_byte(out, '\n');
}

static void append_row(struct buffer *out, const char *left, const char *right)
{
    buffer_append_format(out, "  %-*s  ", LEFT, left);
    append_wrapped(out, right, (strlen(left) > LEFT ? strlen(left) : LEFT) + 4, LEFT + 4);
}

/* Append help text. Paragraphs are word-wrapped; indented lines (examples) are copied verbatim. */
static void append_text(struct buffer *out, const char *text)
{
    while (*text != '\0') {
        const char *end = text[0] == ' ' ? strchr(text, '\n') : strstr(text, "\n\n");
        const char *example = strstr(text, "\n ");
        char paragraph[1024];

        if (end == NULL || (text[0] != ' ' && example != NULL && example < end)) {
            end = text[0] != ' ' && example != NULL ? example : text + strlen(text) - 1;
        }
        (void)snprintf(paragraph, sizeof paragraph, "%.*s", (int)(end - text), text);
        if (text[0] == ' ') {
            buffer_append_format(out, "%s\n", paragraph);
        } else {
            append_wrapped(out, paragraph, 0, 0);
        }
        text = end + 1;
        if (*text == '\n') {
            buffer_append_byte(out, '\n');
            text++;
        }
    }
}

static void append_flag(struct buffer *out, const struct cli_flag_info *flag)
{
    char letter[8] = "    ";
    char text[64];

    if (flag->letter != 0) {
        (void)snprintf(letter, sizeof letter, "-%c, ", flag->letter);
    }
    (void)snprintf(text, sizeof text, "%s--%s%s%s", letter, flag->name,
                   flag->placeholder == NULL ? "" : " ",
                   flag->placeholder == NULL ? "" : flag->placeholder);
    append_row(out, text, flag->help);
}

static void append_common_flags(struct buffer *out)
{
    for (int flag = 0; flag < N_CLI_FLAGS; flag++) {
        if (cli_flags[flag].scope == SCOPE_ALL) {
            append_flag(out, &cli_flags[flag]);
        }
    }
}

static void append_exit_status(struct buffer *out)
{
    buffer_append_byte(out, '\n');
    append_text(out, "Exit status: 0 success, 1 failure, 2 usage error, 3 not found, 4 conflict or "
                     "failed precondition, 5 unavailable or outcome unknown.\n");
}

static void append_command(struct buffer *out, const struct cli_command *command)
{
    const char *group = command->group == NULL ? "" : command->group;
    char text[64];

    (void)snprintf(text, sizeof text, "%s%s%s %s", group, group[0] == '\0' ? "" : " ",
                   command->name, command->operands);
    append_row(out, text, command->summary);
}

static void append_catalog(struct buffer *out, const struct cli_command *const *catalog)
{
    for (; *catalog != NULL; catalog++) {
        if ((*catalog)->name == NULL) {
            buffer_append_format(out, "\n%s:\n", (*catalog)->summary);
        }
        for (const struct cli_command *command = *catalog; command->name != NULL; command++) {
            append_command(out, command);
        }
    }
}

static void append_commands(struct buffer *out, const struct cli_command *const *catalog,
                            const char *group)
{
    const struct cli_command *command;

    for (size_t i = 0; (command = cli_command_at(catalog, i)) != NULL; i++) {
        if (command->group != NULL && strcmp(command->group, group) == 0) {
            append_command(out, command);
        }
    }
}

void cli_append_help(struct buffer *out, const struct cli_command *const *catalog)
{
    buffer_append_string(out, "holdfast is the command-line client for a Holdfast cluster.\n"
                              "\n"
                              "usage: holdfast COMMAND [OPERAND...] [FLAG...]\n");
    append_catalog(out, catalog);
    buffer_append_string(
        out, "\nGlobal flags (run holdfast COMMAND --help for the flags of a command):\n");
    append_common_flags(out);
    buffer_append_byte(out, '\n');
    append_text(out,
                "Any node can serve any command. With several endpoints, holdfast tries the next "
                "one if a node does not respond or cannot serve the request. A retried write is "
                "executed only once, because all attempts use the same idempotency key.\n"
                "\n"
                "Examples:\n"
                "  holdfast status\n"
                "  holdfast put greeting '\"hello\"' && holdfast get greeting\n"
                "  holdfast session create s1 && holdfast session append s1 '{\"text\": \"hi\"}'\n"
                "  HOLDFAST_ENDPOINTS=http://n1:7080,http://n2:7080 holdfast session list\n");
    append_exit_status(out);
}

bool cli_append_group_help(struct buffer *out, const struct cli_command *const *catalog,
                           const char *group)
{
    size_t start;

    buffer_append_format(out, "usage: holdfast %s COMMAND [OPERAND...] [FLAG...]\n\n", group);
    start = out->size;
    append_commands(out, catalog, group);
    if (out->size == start) {
        buffer_clear(out);
        return false;
    }
    buffer_append_format(out, "\nRun holdfast %s COMMAND --help for details on a command.\n",
                         group);
    return true;
}

static void append_task_fields(struct buffer *out, const struct cli_command *command)
{
    struct buffer text = BUFFER_EMPTY;

    for (const struct task_field *field = task_fields; field->name != NULL; field++) {
        if (cli_field_fits(field, command)) {
            buffer_append_format(&text, "%s %s", text.size == 0 ? "Fields:" : ",", field->name);
        }
    }
    buffer_append_byte(&text, 0);
    append_row(out, "", (const char *)text.data);
    buffer_close(&text);
}

void cli_append_command_help(struct buffer *out, const struct cli_command *command)
{
    bool has_own = false;

    buffer_append_format(out, "usage: holdfast %s%s%s%s%s [FLAG...]\n\n%c%s.\n\n",
                         command->group == NULL ? "" : command->group,
                         command->group == NULL ? "" : " ", command->name,
                         command->operands[0] == '\0' ? "" : " ", command->operands,
                         toupper((unsigned char)command->summary[0]), command->summary + 1);
    append_text(out, command->text);
    buffer_append_byte(out, '\n');
    for (int flag = 0; flag < N_CLI_FLAGS; flag++) {
        if (cli_flags[flag].scope == SCOPE_LISTED && cli_flag_fits((enum cli_flag)flag, command)) {
            buffer_append_string(out, has_own ? "" : "Flags:\n");
            has_own = true;
            append_flag(out, &cli_flags[flag]);
            if (flag == CLI_SET) {
                append_task_fields(out, command);
            }
        }
    }
    buffer_append_string(out, has_own ? "\nGlobal flags:\n" : "Global flags:\n");
    append_common_flags(out);
    append_exit_status(out);
}

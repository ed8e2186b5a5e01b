#include "tools/commands/cli_access.h"

#include <string.h>
#include <strings.h>

#include "base/core/check.h"

json_t *cli_access_words(const char *const *texts, size_t n)
{
    json_t *words = json_array();

    for (size_t i = 0; i < n; i++) {
        const char *at = texts[i];

        while (*(at += strspn(at, ", \t\n")) != '\0') {
            size_t size = strcspn(at, ", \t\n");

            CHECK(json_array_append_new(words, json_stringn_nocheck(at, size)) == 0);
            at += size;
        }
    }
    if (json_array_size(words) == 1 &&
        strcasecmp(json_string_value(json_array_get(words, 0)), "none") == 0) {
        CHECK(json_array_clear(words) == 0);
    }
    return words;
}

json_t *cli_access_rights(const struct cli *cli)
{
    return cli_access_words((const char *const *)cli->options->operands + 1,
                            cli->options->n_operands - 1);
}

/* Warn if the namespace does not exist. @name needs no percent-encoding, because the server has
 * already validated the rights that contain it. */
static void check_namespace(struct cli *cli, const char *name)
{
    struct client_request request = {.method = "GET", .is_once = true};
    struct client_answer answer;

    buffer_append_format(&request.path, "/v1/namespaces/%s", name);
    if (cli_send(cli, &request, &answer) == CLI_NOT_FOUND) {
        cli_warn("namespace \"%s\" does not exist, so rights for it have no effect yet: correct "
                 "the name, or run \"holdfast namespace create %s\"",
                 name, name);
    }
    client_answer_close(&answer);
}

void cli_access_check_namespaces(struct cli *cli)
{
    json_t *rights = cli_access_rights(cli);
    json_t *names = json_object(); /* Used as a set, to remove duplicates. */
    const char *name;
    json_t *value;

    for (size_t i = 0; i < json_array_size(rights); i++) {
        const char *colon = strchr(json_string_value(json_array_get(rights, i)), ':');

        if (colon != NULL) {
            CHECK(json_object_setn_new_nocheck(names, colon + 1, strcspn(colon + 1, "/"),
                                               json_null()) == 0);
        }
    }
    json_object_foreach(names, name, value)
    {
        check_namespace(cli, name);
    }
    json_decref(names);
    json_decref(rights);
}

void cli_access_print(struct cli *cli, const char *verb, json_t *document)
{
    if (cli->options->as_json) {
        cli_print_json(cli, document);
    } else {
        buffer_append_format(&cli->out, "%s ", verb);
        text_append_escaped(&cli->out, slice_of_string(cli->options->operands[0]), TEXT_LINE);
        buffer_append_byte(&cli->out, '\n');
    }
    json_decref(document);
}

void cli_access_add_cell(struct table *table, const json_t *row, const char *name)
{
    struct buffer text = BUFFER_EMPTY;
    size_t i;
    json_t *word;

    json_array_foreach(json_object_get(row, name), i, word)
    {
        buffer_append_string(&text, i == 0 ? "" : " ");
        buffer_append_string(&text, json_string_value(word) == NULL ? "" : json_string_value(word));
    }
    if (text.size == 0) {
        buffer_append_string(&text, "none");
    }
    buffer_append_byte(&text, '\0');
    table_add_string(table, (const char *)text.data);
    buffer_close(&text);
}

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

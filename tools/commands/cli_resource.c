#include "tools/commands/cli_resource.h"

#include "base/text/percent.h"

struct client_request cli_resource_request(const struct cli *cli, const char *method)
{
    const char *kind = cli->options->command->group;
    const char *name = cli->options->operands[0];
    struct client_request request = {.method = method, .subject = {.kind = kind, .name = name}};

    buffer_append_format(&request.path, "/v1/%ss/", kind);
    percent_encode(slice_of_string(name), PERCENT_UNRESERVED, &request.path);
    return request;
}

void cli_resource_print(struct cli *cli, json_t *document)
{
    if (cli->options->as_json) {
        cli_print_json(cli, document);
    } else {
        cli_print_document(cli, document);
    }
    json_decref(document);
}

enum cli_exit cli_resource_get(struct cli *cli, json_t **document)
{
    struct client_request request = cli_resource_request(cli, "GET");

    cli_add_flags(cli, &request);
    return cli_send_for_json(cli, &request, document, NULL);
}

enum cli_exit cli_resource_list(struct cli *cli, const char *order,
                                void (*print)(struct cli *cli, const json_t *page))
{
    struct client_request request = {.method = "GET"};

    buffer_append_format(&request.path, "/v1/%ss", cli->options->command->group);
    if (order != NULL && !cli_given(cli->options, CLI_ORDER)) {
        cli_add_query(&request, "order", order);
    }
    return cli_show_list(cli, &request, NULL, print);
}

void cli_resource_print_page(struct cli *cli, const json_t *page, const char *const *headings,
                             void (*add_row)(struct table *table, const json_t *row))
{
    const json_t *rows = json_object_get(page, "items");
    struct table table;

    table_init(&table, headings);
    table.ends_with_text = true;
    for (size_t i = 0; i < json_array_size(rows); i++) {
        add_row(&table, json_array_get(rows, i));
    }
    cli_print_table(cli, &table);
    cli_print_cursor(cli, page);
}

enum cli_exit cli_resource_delete(struct cli *cli)
{
    struct client_request request = cli_resource_request(cli, "DELETE");

    return cli_delete(cli, &request);
}

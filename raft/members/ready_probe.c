#include "raft/members/ready_probe.h"

#include <stdio.h>

#include <jansson.h>

#include "base/net/authority_file.h"
#include "base/net/exchange.h"
#include "base/text/hex.h"

#define MAX_ANSWER_BYTES (256U << 10)

static enum status check_answer(const struct exchange_answer *answer, struct error *error)
{
    json_t *body = json_loadb((const char *)answer->body.data, answer->body.size, 0, NULL);
    const bool is_ready = json_is_true(json_object_get(body, "ready"));

    json_decref(body);
    if (answer->status != 200) {
        return error_set(error, STATUS_BUSY, "/readyz answered with status %u", answer->status);
    }
    return is_ready ? STATUS_OK : error_set(error, STATUS_IO, "it is not a Holdfast API");
}

/* Request /readyz, trusting the certificates in @ca, or the system's if @ca is zeroed. */
static enum status ask(struct ready_probe *probe, struct slice ca, struct error *error)
{
    char member[HEX_NUMBER_BYTES];
    const struct name_value fields[] = {{"Holdfast-Cluster", probe->cluster_id},
                                        {"Holdfast-Member", member}};
    char node[ADDRESS_URL_BYTES];
    char url[ADDRESS_URL_BYTES + sizeof "/readyz"];
    const struct exchange_request request = {.method = "GET",
                                             .url = url,
                                             .fields = fields,
                                             .n_fields = probe->cluster_id != NULL ? 2 : 0,
                                             .timeout_ms = probe->timeout_ms,
                                             .max_body = MAX_ANSWER_BYTES};
    struct exchange_client *client = exchange_open(
        &(struct exchange_options){.connect_ms = probe->timeout_ms, .is_direct = true, .ca = ca});
    struct exchange_answer answer;
    enum status status;

    hex_number(probe->member_id, member);
    (void)snprintf(url, sizeof url, "%s/readyz", address_format_url(&probe->node, node));
    status = exchange_run(client, &request, &answer, error);
    probe->is_untrusted = status == STATUS_INVALID && !answer.is_plain;
    probe->is_same_cluster = exchange_field(&answer, "holdfast-peer").size > 0;
    if (status == STATUS_OK) {
        status = check_answer(&answer, error);
    }
    exchange_answer_close(&answer);
    exchange_close(client);
    return status;
}

enum status ready_probe_run(struct ready_probe *probe, struct error *error)
{
    enum status status = ask(probe, (struct slice){0}, error);
    struct buffer ca = BUFFER_EMPTY;
    struct authority *authority;
    struct error no_key;

    if (probe->is_untrusted &&
        authority_file_read(probe->authority, &authority, &no_key) == STATUS_OK) {
        authority_write_public(authority, &ca);
        authority_release(authority);
        status = ask(probe, buffer_slice(&ca), error);
    }
    buffer_close(&ca);
    return status;
}

#include "tools/tenant/live_object.h"

#include <inttypes.h>
#include <stdlib.h>
#include <xxhash.h>

#include "base/core/limits.h"
#include "base/text/percent.h"
#include "tools/tenant/importer.h"

static struct slice slice_of_member(const json_t *object, const char *name)
{
    const json_t *text = json_object_get(object, name);

    return slice_of(json_string_value(text), json_string_length(text));
}

static struct client_request request_for(struct cli *cli, const char *ns, const char *nouns,
                                         const char *name)
{
    struct client_request request = importer_request(cli, "GET", ns, nouns);

    percent_encode(slice_of_string(name), PERCENT_UNRESERVED, &request.path);
    return request;
}

/* --- Sessions --- */

static uint64_t mix(uint64_t hash, struct slice bytes)
{
    return XXH3_64bits_withSeed(bytes.data, bytes.size, hash);
}

static uint64_t mix_number(uint64_t hash, uint64_t number)
{
    return mix(hash, slice_of(&number, sizeof number));
}

/* Hash the metadata with sorted keys, since their order is irrelevant. All values are strings. */
static uint64_t mix_metadata(uint64_t hash, const json_t *metadata)
{
    char *text = json_object_size(metadata) == 0
                     ? NULL
                     : json_dumps(metadata, JSON_COMPACT | JSON_SORT_KEYS);

    hash = mix(hash, slice_of_string(text == NULL ? "" : text));
    free(text);
    return hash;
}

/* Hash a session's fields. The metadata comes from @metadata; row->metadata is ignored. */
static uint64_t hash_document(const struct session_row *row, const json_t *metadata)
{
    uint64_t hash = mix(mix(0, row->agent_id), row->user_id);

    hash = mix(hash, row->state.size == 0 ? slice_of_string("{}") : row->state);
    hash = mix_number(mix_number(hash, row->status), row->write_policy);
    hash = mix_number(mix_number(hash, row->ttl_ms), row->sliding);
    return mix_metadata(hash, metadata);
}

static uint64_t mix_event(uint64_t hash, const struct event_row *event)
{
    return mix(mix(mix(mix_number(hash, event->seq), event->id), event->type), event->data);
}

void session_print_begin(struct session_print *print, const struct session_row *row)
{
    json_t *metadata = json_loadb((const char *)row->metadata.data, row->metadata.size,
                                  JSON_ALLOW_NUL, NULL); /* NULL if there is no metadata. */

    buffer_clear(&print->id);
    buffer_append_slice(&print->id, row->id);
    buffer_append_byte(&print->id, '\0');
    print->n_events = 0;
    print->events = 0;
    print->document = hash_document(row, metadata);
    json_decref(metadata);
}

void session_print_add(struct session_print *print, const struct event_row *event)
{
    print->n_events++;
    print->events = mix_event(print->events, event);
}

void session_print_close(struct session_print *print)
{
    buffer_close(&print->id);
}

static uint64_t hash_live_document(const json_t *live)
{
    const char *status = cli_text_of(live, "status");
    const struct session_row row = {
        .agent_id = slice_of_member(live, "agent_id"),
        .user_id = slice_of_member(live, "user_id"),
        .state = slice_of_member(live, "state"),
        .status = strcmp(status, "closed") == 0   ? SESSION_CLOSED
                  : strcmp(status, "paused") == 0 ? SESSION_PAUSED
                                                  : SESSION_ACTIVE,
        .write_policy = strcmp(cli_text_of(live, "write_policy"), "owner") == 0 ? WRITE_POLICY_OWNER
                                                                                : WRITE_POLICY_ANY,
        .ttl_ms = (uint64_t)cli_number_of(live, "ttl_ms"),
        .sliding = json_is_true(json_object_get(live, "sliding")),
    };

    return hash_document(&row, json_object_get(live, "metadata"));
}

static enum cli_exit hash_live_events(struct cli *cli, const char *ns, const char *id,
                                      uint64_t *hash)
{
    struct event_row event = {.seq = 0};
    bool has_more = true;

    *hash = 0;
    while (has_more) {
        struct client_request request = request_for(cli, ns, "/sessions/", id);
        const json_t *rows;
        enum cli_exit code;
        json_t *page;

        buffer_append_format(&request.path, "/events?order=asc&limit=%u&after_seq=%" PRIu64,
                             LIMIT_PAGE_ROWS, event.seq);
        code = cli_send_for_json(cli, &request, &page, NULL);
        if (code != CLI_OK) {
            return code;
        }
        rows = json_object_get(page, "items");
        for (size_t i = 0; i < json_array_size(rows); i++) {
            const json_t *row = json_array_get(rows, i);

            event.seq = (uint64_t)cli_number_of(row, "seq");
            event.id = slice_of_member(row, "id");
            event.type = slice_of_member(row, "type");
            event.data = slice_of_member(row, "data");
            *hash = mix_event(*hash, &event);
        }
        has_more =
            json_array_size(rows) > 0 && json_is_string(json_object_get(page, "next_cursor"));
        json_decref(page);
    }
    return CLI_OK;
}

enum cli_exit live_session_get(struct cli *cli, const char *ns, const char *id, json_t **row)
{
    struct client_request request = request_for(cli, ns, "/sessions/", id);

    request.subject.kind = "session";
    request.subject.name = id;
    return cli_send_for_json(cli, &request, row, NULL);
}

enum cli_exit live_session_compare(struct cli *cli, const char *ns,
                                   const struct session_print *print, enum live_state *state)
{
    const char *id = (const char *)print->id.data;
    uint64_t events;
    json_t *live;
    enum cli_exit code = live_session_get(cli, ns, id, &live);

    *state = LIVE_DIFFERS;
    if (code == CLI_OK) {
        if (hash_live_document(live) == print->document &&
            (uint64_t)cli_number_of(live, "event_count") == print->n_events) {
            code = hash_live_events(cli, ns, id, &events);
            *state = events == print->events ? LIVE_SAME : LIVE_DIFFERS;
        }
        json_decref(live);
    }
    *state = code == CLI_NOT_FOUND ? LIVE_MISSING : *state;
    return code == CLI_NOT_FOUND ? CLI_OK : code;
}

/* --- Items --- */

/* True if the listed item @live has the same content type, user, TTL and size as @item. */
static bool has_same_row(const json_t *live, const struct item_row *item)
{
    return slice_equals(slice_of_member(live, "content_type"),
                        item->content == CONTENT_JSON ? slice_of_string(CONTENT_JSON_TYPE)
                                                      : item->content_type) &&
           slice_equals(slice_of_member(live, "user_id"), item->user_id) &&
           (uint64_t)cli_number_of(live, "ttl_ms") == item->ttl_ms &&
           (uint64_t)cli_number_of(live, "size_bytes") == item->value.size;
}

static enum cli_exit compare_value(struct cli *cli, const char *ns, const char *key,
                                   struct slice value, enum live_state *state)
{
    struct client_request request = request_for(cli, ns, "/items/", key);
    struct client_answer answer;
    const enum cli_exit code = cli_send(cli, &request, &answer);

    if (code != CLI_OK) {
        *state = LIVE_MISSING;
        return code == CLI_NOT_FOUND ? CLI_OK : code;
    }
    *state = slice_equals(buffer_slice(&answer.body), value) ? LIVE_SAME : LIVE_DIFFERS;
    client_answer_close(&answer);
    return CLI_OK;
}

enum cli_exit live_item_compare(struct cli *cli, const char *ns, const struct item_row *item,
                                enum live_state *state)
{
    struct client_request request = importer_request(cli, "GET", ns, "/items?limit=1&prefix=");
    const json_t *live;
    enum cli_exit code;
    json_t *page;

    /* Find the item by listing its key as a prefix, because only listings show an item's user. If
     * the exact key exists, it sorts first. */
    percent_encode(item->key, PERCENT_UNRESERVED, &request.path);
    code = cli_send_for_json(cli, &request, &page, NULL);
    if (code != CLI_OK) {
        return code;
    }
    live = json_array_get(json_object_get(page, "items"), 0);
    *state = slice_equals(slice_of_member(live, "key"), item->key) ? LIVE_DIFFERS : LIVE_MISSING;
    if (*state == LIVE_DIFFERS && has_same_row(live, item)) {
        code = compare_value(cli, ns, cli_text_of(live, "key"), item->value, state);
    }
    json_decref(page);
    return code;
}

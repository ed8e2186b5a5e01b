#include "tests/lib/cluster/event_log_client.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/core/memory.h"

/* What stands behind @name in a line of @frame; NULL: there is none. */
static const char *field(const char *frame, const char *name)
{
    const char *line = frame;

    while (line != NULL && strncmp(line, name, strlen(name)) != 0) {
        line = strchr(line, '\n');
        line = line == NULL ? NULL : line + 1;
    }
    return line == NULL ? NULL : line + strlen(name);
}

static void take_event(struct event_log_client *client, uint64_t seq)
{
    if (client->n > 0 && seq <= client->seqs[client->n - 1]) {
        fail_msg("event %llu came behind %llu", (unsigned long long)seq,
                 (unsigned long long)client->seqs[client->n - 1]);
    }
    if (client->n == client->capacity) {
        client->capacity = 2 * client->capacity + 16;
        client->seqs = memory_resize(client->seqs, client->capacity * sizeof *client->seqs);
    }
    client->seqs[client->n++] = seq;
}

static void take_rewind(struct event_log_client *client, uint64_t after_seq)
{
    client->n_rewinds++;
    while (client->n > 0 && client->seqs[client->n - 1] > after_seq) {
        client->n--;
    }
}

static void end_draft(struct event_log_client *client)
{
    buffer_clear(&client->draft);
    client->n_parts = 0;
    client->draft_id[0] = '\0';
}

/* Its event takes the place of a draft. If that holds an array, it begins with the parts. */
static void compare_with_draft(struct event_log_client *client, const char *data)
{
    const char *parts = strstr(data, "\"data\":[");
    char member[80];

    (void)snprintf(member, sizeof member, "\"id\":\"%s\"", client->draft_id);
    if (client->draft_id[0] == '\0' || strstr(data, member) == NULL) {
        return;
    }
    for (size_t i = 0; parts != NULL && i < client->draft.size; i++) {
        char expected = client->draft.data[i] == '\n' ? ',' : (char)client->draft.data[i];

        if (parts[8 + i] != expected && (i + 1 < client->draft.size || parts[8 + i] != ']')) {
            fail_msg("the draft %.*s is not the beginning of %s", (int)client->draft.size,
                     (const char *)client->draft.data, data);
        }
    }
    end_draft(client);
}

/* The parts are strings without commas or brackets. */
static void take_draft(struct event_log_client *client, const char *data)
{
    char id[64];
    unsigned from;
    int start = 0;

    assert_int_equal(
        // NOLINTNEXTLINE(bugprone-unchecked-string-to-number-conversion): a part's number fits.
        sscanf(data, "{\"id\":\"%63[^\"]\",\"from\":%u,\"parts\":[%n", id, &from, &start), 2);
    assert_true(start > 0);
    if (strcmp(id, client->draft_id) != 0 || from == 0) {
        assert_int_equal(from, 0);
        end_draft(client);
        (void)snprintf(client->draft_id, sizeof client->draft_id, "%s", id);
    }
    assert_int_equal(from, client->n_parts);
    for (const char *part = data + start; *part != ']'; part += *part == ',') {
        size_t size = strcspn(part, ",]");

        buffer_append(&client->draft, part, size);
        buffer_append_byte(&client->draft, '\n');
        client->n_parts++;
        part += size;
    }
}

static void take_frame(struct event_log_client *client, const char *frame)
{
    const char *id = field(frame, "id: ");
    const char *event = field(frame, "event: ");
    const char *data = field(frame, "data: ");

    if (data == NULL) {
        return; /* A comment, or when to return. */
    }
    if (id != NULL) {
        client->last_id = strtoull(id, NULL, 10);
    }
    if (event == NULL) {
        take_event(client, client->last_id);
        compare_with_draft(client, data);
    } else if (strncmp(event, "rewind\n", 7) == 0) {
        take_rewind(client, client->last_id);
    } else if (strncmp(event, "task\n", 5) == 0) {
        buffer_clear(&client->task);
        buffer_append(&client->task, data, strcspn(data, "\n"));
        buffer_append_byte(&client->task, 0);
    } else if (strncmp(event, "draft\n", 6) == 0) {
        take_draft(client, data);
    } else {
        fail_msg("an unknown frame: %s", frame);
    }
}

void event_log_client_take(struct event_log_client *client, struct slice bytes)
{
    char *frame;
    char *end;
    size_t left;

    buffer_append_slice(&client->frames, bytes);
    buffer_append_byte(&client->frames, 0);
    frame = (char *)client->frames.data;
    while ((end = strstr(frame, "\n\n")) != NULL) {
        end[1] = '\0';
        take_frame(client, frame);
        frame = end + 2;
    }
    left = strlen(frame);
    memmove(client->frames.data, frame, left);
    client->frames.size = left;
}

void event_log_client_return(struct event_log_client *client)
{
    buffer_clear(&client->frames);
    end_draft(client);
}

void event_log_client_close(struct event_log_client *client)
{
    free(client->seqs);
    buffer_close(&client->task);
    buffer_close(&client->draft);
    buffer_close(&client->frames);
}

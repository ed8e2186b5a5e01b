/* Two clusters that one backup became, at the same moment: what a client got from one of them fits
 * nothing in the other. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "storage/machine/rebase.h"
#include "tests/lib/api/api_fixture.h"

#define ITEM     NS "/items/k"
#define SESSION  NS "/sessions/s"
#define EVENTS   SESSION "/events"
#define INSTANCE NS "/agents/a/instances/i"
#define NOW_MS   1800000000123ull

static const char one_event[] = "{\"events\":[{\"type\":\"t\",\"data\":1}]}";

/* What a client of one of them keeps. */
struct kept {
    char item_tag[32];
    char session_tag[32];
    uint64_t instance_epoch;
    uint64_t session_epoch;
    uint64_t task_epoch;
    uint64_t last_seq;
    uint64_t revision;
};

struct fixture {
    struct api_fixture *clusters[2];
    struct kept kept[2];
};

static uint64_t number(const struct reply *reply, const char *name)
{
    const char *at = strstr(reply_body(reply), name);

    assert_non_null(at);
    return strtoull(at + strlen(name), NULL, 10);
}

static void copy_tag(const struct reply *reply, char *tag, size_t size)
{
    (void)snprintf(tag, size, "%s", reply_header(reply, "ETag"));
}

/* What was in the backup. */
static void fill(struct api_fixture *f)
{
    (void)api_expect(f, "PUT", ITEM, "", "0", 201, NULL);
    (void)api_expect(f, "PUT", SESSION, "", "{}", 201, NULL);
    (void)api_expect(f, "POST", EVENTS, "", one_event, 201, NULL);
    (void)api_expect(f, "PUT", INSTANCE, "", NULL, 201, NULL);
    (void)api_expect(f, "POST", NS "/tasks", "", "{\"tasks\":[{\"id\":\"t\",\"agent_id\":\"a\"}]}",
                     201, NULL);
}

/* A client changes everything, and keeps the numbers. */
static void use(struct api_fixture *f, struct kept *kept)
{
    char body[96];

    copy_tag(api_expect(f, "PUT", ITEM, "", "1", 200, NULL), kept->item_tag, sizeof kept->item_tag);
    copy_tag(api_expect(f, "PATCH", SESSION, "", "{\"state\":{\"x\":1}}", 200, NULL),
             kept->session_tag, sizeof kept->session_tag);
    kept->instance_epoch =
        number(api_expect(f, "PUT", INSTANCE, "", NULL, 201, NULL), "\"epoch\":");
    (void)snprintf(body, sizeof body, "{\"holder\":\"a/i\",\"holder_epoch\":%llu}",
                   (unsigned long long)kept->instance_epoch);
    kept->session_epoch =
        number(api_expect(f, "POST", SESSION "/claim", "", body, 200, NULL), "\"epoch\":");
    (void)snprintf(body, sizeof body, "{\"epoch\":%llu,\"take\":1}",
                   (unsigned long long)kept->instance_epoch);
    kept->task_epoch =
        number(api_expect(f, "POST", INSTANCE "/poll", "", body, 200, NULL), "\"epoch\":");
    kept->last_seq =
        number(api_expect(f, "POST", EVENTS, "", one_event, 201, NULL), "\"last_seq\":");
    kept->revision = strtoull(reply_header(f->last, "Holdfast-Revision"), NULL, 10);
}

static int setup(void **state)
{
    static const uint64_t randoms[2] = {0x9e3779b97f4a7c15, 0xd1b54a32d192ed03};
    struct fixture *f = calloc(1, sizeof *f);

    assert_non_null(f);
    for (unsigned i = 0; i < 2; i++) {
        struct state_fixture *restored;

        assert_int_equal(api_setup((void **)&f->clusters[i]), 0);
        fill(f->clusters[i]);
        restored = f->clusters[i]->node->state;
        state_rebase(restored,
                     rebase_revision(machine_revision(restored->machine), NOW_MS, randoms[i]));
        use(f->clusters[i], &f->kept[i]);
    }
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    (void)api_teardown((void **)&f->clusters[0]);
    (void)api_teardown((void **)&f->clusters[1]);
    free(f);
    return 0;
}

/* --- Tests --- */

static void no_tag_of_the_other_fits(void **state)
{
    struct fixture *f = *state;
    char header[64];

    for (unsigned i = 0; i < 2; i++) {
        const struct kept *other = &f->kept[1 - i];

        (void)snprintf(header, sizeof header, "If-Match: %s\r\n", other->item_tag);
        api_refuses(f->clusters[i], "PUT", ITEM, header, "2", "precondition-failed", NULL);
        (void)snprintf(header, sizeof header, "If-None-Match: %s\r\n", other->item_tag);
        (void)api_expect(f->clusters[i], "GET", ITEM, header, NULL, 200, "1");
        (void)snprintf(header, sizeof header, "If-Match: %s\r\n", other->session_tag);
        api_refuses(f->clusters[i], "PATCH", SESSION, header, "{\"state\":{}}",
                    "precondition-failed", NULL);
    }
}

static void no_epoch_of_the_other_fits(void **state)
{
    struct fixture *f = *state;
    char text[64];

    for (unsigned i = 0; i < 2; i++) {
        const struct kept *other = &f->kept[1 - i];

        (void)snprintf(text, sizeof text, "{\"epoch\":%llu}",
                       (unsigned long long)other->instance_epoch);
        api_refuses(f->clusters[i], "POST", INSTANCE "/poll", "", text, "fenced", NULL);
        (void)snprintf(text, sizeof text, "Session-Epoch: %llu\r\n",
                       (unsigned long long)other->session_epoch);
        api_refuses(f->clusters[i], "POST", EVENTS, text, one_event, "fenced", NULL);
        (void)snprintf(text, sizeof text, "Task-Epoch: t=%llu\r\n",
                       (unsigned long long)other->task_epoch);
        api_refuses(f->clusters[i], "PUT", ITEM, text, "2", "fenced", NULL);
        (void)snprintf(text, sizeof text, "{\"epoch\":%llu}",
                       (unsigned long long)other->task_epoch);
        api_refuses(f->clusters[i], "POST", NS "/tasks/t/complete", "", text, "fenced", NULL);
    }
}

static void no_event_number_of_the_other_fits(void **state)
{
    struct fixture *f = *state;
    char body[128];

    for (unsigned i = 0; i < 2; i++) {
        (void)snprintf(body, sizeof body,
                       "{\"expected_seq\":%llu,\"events\":[{\"type\":\"t\",\"data\":1}]}",
                       (unsigned long long)f->kept[1 - i].last_seq);
        api_refuses(f->clusters[i], "POST", EVENTS, "", body, "sequence-conflict", NULL);
    }
}

/* Follow @target from @position; the first frame has to be this one. */
static void begins_anew(struct api_fixture *f, const char *target, uint64_t position,
                        const char *frame)
{
    struct buffer text = BUFFER_EMPTY;
    struct reply *reply;
    char headers[96];

    (void)snprintf(headers, sizeof headers, "Accept: text/event-stream\r\nLast-Event-ID: %llu\r\n",
                   (unsigned long long)position);
    reply = api_start(f, "GET", target, headers, slice_of(NULL, 0));
    api_finish(f, reply);
    assert_int_equal(reply->status, 200);
    assert_true(api_read(reply, 16000, &text));
    buffer_append_byte(&text, 0);
    assert_int_equal(strncmp(strstr((const char *)text.data, "event: "), frame, strlen(frame)), 0);
    buffer_close(&text);
    api_free(reply);
}

static void who_followed_the_other_begins_anew(void **state)
{
    struct fixture *f = *state;

    for (unsigned i = 0; i < 2; i++) {
        const struct kept *other = &f->kept[1 - i];

        begins_anew(f->clusters[i], EVENTS, other->last_seq, "event: rewind\n");
        begins_anew(f->clusters[i], NS "/changes", other->revision, "event: reset\n");
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(no_tag_of_the_other_fits),
        TEST(no_epoch_of_the_other_fits),
        TEST(no_event_number_of_the_other_fits),
        TEST(who_followed_the_other_begins_anew),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

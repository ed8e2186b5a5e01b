/* The steps of holdfast check through one endpoint: what an application does, once each.
 *
 * They use one session, one agent, one instance, one task and some items, all with one new name.
 * Each step needs those before it. One thread; blocks. */
#ifndef HOLDFAST_TOOLS_CHECK_STEPS_H
#define HOLDFAST_TOOLS_CHECK_STEPS_H

#include "base/text/uuid.h"
#include "tools/cli/cli_run.h"

#define CHECK_NAME_PREFIX "holdfast-check-"

struct check {
    struct cli cli;            /* Its client has only the one endpoint, ... */
    struct endpoints endpoint; /* ... which is this. */
    char name[sizeof CHECK_NAME_PREFIX + UUID_TEXT_BYTES];
    /* What may have to be removed. */
    bool has_session;
    bool has_agent;
    bool has_items;
    json_int_t epoch;     /* Of the instance; 0: not known. */
    json_int_t first_seq; /* Of the session's first event. */
};

struct check_step {
    const char *name;
    enum cli_exit (*run)(struct check *check);
};

/* Ends with a row without a name. */
extern const struct check_step check_steps[];

/* Pass the stream that @request asks for to @take, until that returns STATUS_END. Closes @request.
 */
enum cli_exit check_follow(struct check *check, struct client_request *request,
                           exchange_write_cb take, void *data);
/* Does @text, of a stream, have an event of this type? */
bool check_has_event(const struct buffer *text, const char *type);

/* Remove what the steps have created, however far they came. */
enum cli_exit check_clean_up(struct check *check);

#endif

/* The steps that holdfast check runs through one endpoint. Each tries a typical operation.
 *
 * The steps create a session, an agent, a task and some items, all named after check->name, and an
 * instance of that agent. They must run in order. Blocking; not thread-safe. */
#ifndef HOLDFAST_TOOLS_CHECK_STEPS_H
#define HOLDFAST_TOOLS_CHECK_STEPS_H

#include "base/text/uuid.h"
#include "tools/cli/cli_run.h"

#define CHECK_NAME_PREFIX "holdfast-check-"

struct check {
    struct cli cli;            /* cli.client connects only to @endpoint. */
    struct endpoints endpoint; /* The single endpoint under test. */
    char name[sizeof CHECK_NAME_PREFIX + UUID_TEXT_BYTES];
    /* Resources that may exist and need cleanup. */
    bool has_session;
    bool has_agent;
    bool has_items;
    json_int_t epoch;     /* The instance's epoch; 0 until it has registered. */
    json_int_t first_seq; /* Sequence number of the session's first event. */
};

struct check_step {
    const char *name;
    enum cli_exit (*run)(struct check *check);
};

/* Terminated by an entry whose name is NULL. */
extern const struct check_step check_steps[];

/* Open the event stream of @request and pass its bytes to @take until @take returns STATUS_END.
 * Closes @request. */
enum cli_exit check_follow(struct check *check, struct client_request *request,
                           exchange_write_cb take, void *data);
/* True if the received stream @text contains an event of @type. */
bool check_has_event(const struct buffer *text, const char *type);

/* Delete the resources that the steps created, even if not all steps ran. */
enum cli_exit check_clean_up(struct check *check);

#endif

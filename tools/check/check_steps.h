/* The steps of holdfast check through one endpoint: what an application does, once each.
 *
 * They use one session, one agent, one instance and one task, all with the same new name. Each step
 * needs those before it. One thread; blocks. */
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
    json_int_t epoch; /* Of the instance; 0: not known. */
};

struct check_step {
    const char *name;
    enum cli_exit (*run)(struct check *check);
};

/* Ends with a row without a name. */
extern const struct check_step check_steps[];

/* Remove what the steps have created, however far they came. */
enum cli_exit check_clean_up(struct check *check);

#endif

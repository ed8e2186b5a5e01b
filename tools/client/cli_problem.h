/* What an error answer says, as one sentence and as an exit status. Pure, any thread. */
#ifndef HOLDFAST_TOOLS_CLI_PROBLEM_H
#define HOLDFAST_TOOLS_CLI_PROBLEM_H

#include <stdbool.h>

#include "base/core/buffer.h"

/* How the tool ends: documented in its help and docs/cli.md. */
enum cli_exit {
    CLI_OK = 0,
    CLI_FAILURE = 1,
    CLI_USAGE = 2,
    CLI_NOT_FOUND = 3,
    CLI_CONFLICT = 4,   /* Also a precondition that did not hold. */
    CLI_UNAVAILABLE = 5 /* Also an outcome that is not known. */
};

enum cli_exit problem_exit(unsigned status);

/* False if @body is not a Holdfast problem document, such as a proxy's error page. */
bool problem_is_from_node(struct slice body);

/* What a request was about, so that a message can name it. All is borrowed. */
struct problem_subject {
    const char *kind; /* "item"; NULL: nothing that has a name. */
    const char *name;
    const char *ns;    /* The namespace that it is in; NULL: none. */
    bool must_be_new;  /* The request was only to create it. */
    bool may_be_stale; /* With --stale it needs no leader. */
};

/* Append the sentence for the answer @status with @body, which may be anything. @subject may be
 * NULL. */
void problem_append(struct buffer *out, unsigned status, struct slice body,
                    const struct problem_subject *subject);

/* The same for a cluster that is known to have no leader. */
void problem_append_no_leader(struct buffer *out, const struct problem_subject *subject);

/* The retry_after_ms of a problem document; 0 if there is none. */
uint64_t problem_retry_after_ms(struct slice body);

/* Copy the "reason" of a problem document; "" if there is none. A longer one is cut. */
#define PROBLEM_REASON_BYTES 32
void problem_reason(struct slice body, char reason[PROBLEM_REASON_BYTES]);

#endif

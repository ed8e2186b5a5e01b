/* Writes: from a validated operation to the answer, with the node and the log in between.
 *
 * The api thread owns the time-out: after LIMIT_OUTCOME_WAIT_MS the client is told that the outcome
 * is not known, and what comes back later is dropped. One writes per api thread. */
#ifndef HOLDFAST_API_WRITE_H
#define HOLDFAST_API_WRITE_H

#include "api/dispatch/operations.h"

struct writes;
struct api_thread;

struct writes *writes_new(struct api_thread *thread);

/* At the end of each turn of the loop: send off its writes together. */
void writes_flush(struct writes *writes);

/* Nothing may be outstanding. The memory is released from the loop, later. */
void writes_free(struct writes *writes);

enum write_answer {
    WRITE_ANSWER_ROW,     /* Of the one operation. */
    WRITE_ANSWER_LOCATED, /* The same, and Location: the server made the id. */
    WRITE_ANSWER_RESULTS, /* Of a transaction. */
    WRITE_ANSWER_POLL,    /* As the first, unless it waits again: polls.h. */
};

/* What this node knew a moment ago. */
const struct node_status *write_node_status(struct api_thread *thread);
/* The cluster's feature level (storage/schema/feature.h), as in that. */
unsigned write_feature_level(struct api_thread *thread);

/* Make the operation by @make, submit it as a command and answer; or answer the refusal. */
void write_request(struct request *request, operation_from_input make, enum write_answer answer);

/* The same, once the operation is made. */
void write_operation(struct input *input, struct operation *operation, enum write_answer answer);

/* Submit @command, whose idempotency key is filled in here from the input, and answer. */
void write_command(struct input *input, struct command *command, enum write_answer answer);

/* Render an encoded result; used for fresh ones and replays alike. */
void write_render(const struct request *request, enum write_answer answer, struct slice result,
                  struct response *response);
/* The same of one operation that was refused. */
void write_render_refusal(const struct request *request, const struct operation_result *operation,
                          struct response *response);
/* Answer that the cluster took nothing, or that this is not known (enum status of a submission). */
void write_answer_failure(struct request *request, enum status status);

#endif

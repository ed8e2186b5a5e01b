/* Writes: from a validated operation to the answer, with the node and the log in between.
 *
 * The api thread owns the time-out: after LIMIT_OUTCOME_WAIT_MS the client is told that the outcome
 * is not known, and what comes back later is dropped. One writes per api thread. */
#ifndef HOLDFAST_API_WRITE_H
#define HOLDFAST_API_WRITE_H

#include "api/input/input.h"
#include "api/render/write_render.h"
#include "storage/schema/command.h"

struct writes;
struct api_thread;

struct writes *writes_new(struct api_thread *thread);

/* At the end of each turn of the loop: send off its writes together. */
void writes_flush(struct writes *writes);

/* Nothing may be outstanding. The memory is released from the loop, later. */
void writes_free(struct writes *writes);

/* Makes the operation that a client asks for, the same for a request and for an operation of a
 * transaction. It borrows from @input. STATUS_INVALID: the refusal is in @input. */
typedef enum status (*operation_from_input)(struct input *input, struct operation *operation);

/* Make the operation by @make, submit it as a command and answer; or answer the refusal. */
void write_request(struct request *request, operation_from_input make, enum write_answer answer);

/* The same, once the operation is made. */
void write_operation(struct input *input, struct operation *operation, enum write_answer answer);

/* Submit @command, whose idempotency key is filled in here from the input, and answer. */
void write_command(struct input *input, struct command *command, enum write_answer answer);

/* For an operation that carries events in another form than an append, which is compressed by
 * write_command(): replace the data of @event by frames in the arena, if they are shorter. */
void write_compress_event(struct input *input, struct new_event *event);

/* Answer that the cluster took nothing, or that this is not known (enum status of a submission). */
void write_answer_failure(struct request *request, enum status status);

#endif

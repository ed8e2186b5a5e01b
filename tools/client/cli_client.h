/* One request to the cluster, sent to one node after another until it is answered.
 *
 * All requests of a client share one deadline. A write carries an idempotency key that is made
 * once, so repeating it is safe (cli_retry.h). One thread; blocks. */
#ifndef HOLDFAST_TOOLS_CLI_CLIENT_H
#define HOLDFAST_TOOLS_CLI_CLIENT_H

#include "base/core/buffer.h"
#include "base/core/error.h"
#include "base/net/exchange.h"
#include "tools/client/cli_problem.h"
#include "tools/client/endpoint.h"

struct client;

struct client_request {
    const char *method;
    struct buffer path;        /* From the first slash, percent-encoded, with the query. */
    struct buffer if_match;    /* The field's value, with NUL; empty: none. */
    const char *if_none_match; /* NULL: none. */
    struct name_value field;   /* One more header; zeros: none. */
    struct buffer body;
    const char *content_type; /* NULL: no body. */
    struct problem_subject subject; /* What it is about, for messages. */
    bool is_once;                   /* It is not sent again, whatever becomes of it. */
    bool is_idempotent;             /* A write that can be repeated as it is, and gets no key. */
};

struct client_answer {
    unsigned status;
    char etag[64]; /* Without quotes; empty: none. */
    char content_type[160];
    char expires_at[64];
    char revision[24]; /* Holdfast-Revision; empty: none. */
    struct buffer body;
};

/* @endpoints is borrowed. */
struct client *client_open(const struct endpoints *endpoints, uint64_t timeout_ms);

/* Set a new deadline, @timeout_ms from now: for commands whose number of requests has no limit. */
void client_renew(struct client *client, uint64_t timeout_ms);

/* Send it. The result is an exit status: CLI_OK with a 2xx answer, which the caller ends with
 * client_answer_close(); else @error says what happened, and *@answer is untouched. */
enum cli_exit client_send(struct client *client, const struct client_request *request,
                          struct client_answer *answer, struct error *error);

/* Ask the current node once for an event stream, and pass its bytes to @take until that fails, the
 * stream ends or the time is over. The results are those of exchange_run(). */
MUST_USE enum status client_stream(struct client *client, const struct client_request *request,
                                   exchange_write_cb take, void *data,
                                   struct exchange_answer *answer, struct error *error);

/* Did the last client_send() reach a node more than once? */
bool client_sent_again(const struct client *client);

/* The "reason" in the answer that ended the last client_send(); "": it had none. Borrowed. */
const char *client_refusal_reason(const struct client *client);

/* False when the time of client_open() is over: nothing more should be begun. */
bool client_has_time(const struct client *client);

/* What is left of that time for each of @n nodes, as retry_share_ms(). */
uint64_t client_share_ms(const struct client *client, size_t n);

void client_close(struct client *client);

void client_request_close(struct client_request *request);
void client_answer_close(struct client_answer *answer);

#endif

/* An HTTP request and its answer: the one HTTP client of the daemon and of holdfast, over libcurl,
 * for threads that may wait. Connections are kept for the next request. Redirects are not followed,
 * and nothing is tried again, except what libcurl does by itself: see n_sent.
 *
 * One thread at a time uses a client. */
#ifndef HOLDFAST_BASE_EXCHANGE_H
#define HOLDFAST_BASE_EXCHANGE_H

#include "base/core/buffer.h"
#include "base/core/error.h"

/* Of the body of an answer with an error status; the rest is not read. */
#define EXCHANGE_MAX_PROBLEM (64u << 10)

struct exchange_client;

struct exchange_options {
    unsigned connect_ms; /* Name, connection and TLS. */
    unsigned stall_s;    /* Less than 1 KiB/s for so long ends it; 0: nothing does. */
    bool is_direct;      /* Through no proxy, whatever the environment says. */
    bool is_spread;      /* Each new connection goes to any of the addresses that a name has. */
    /* Certificates to trust instead of the system's (PEM): in a file, or here; NULL: neither.
     * Borrowed. */
    const char *ca_file;
    struct slice ca;
    const char *connect_to; /* HOST:PORT to connect to, whatever a URL says; NULL: as it says. */
    const char
        *socket_path; /* Connect to this local socket, whatever a URL says; NULL: as it says. */
    /* Asked before a request and then at least once a second: true ends it. May be NULL. */
    bool (*is_canceled)(void *data);
    void *data;
};

struct exchange_client *exchange_open(const struct exchange_options *options);

/* Change both times; for tests. */
void exchange_set_times(struct exchange_client *client, unsigned connect_ms, unsigned stall_s);

/* A header field, or a parameter of a query. */
struct name_value {
    const char *name;
    const char *value;
};

struct exchange_answer {
    unsigned status;
    struct buffer head; /* Its header fields, as lines. */
    struct buffer body;
    /* How often the request began to be sent: libcurl sends it again, by itself, if a connection
     * that was kept turns out to be closed. 0: no server can have seen it. */
    unsigned n_sent;
    bool was_sent_whole; /* At least once, as far as one can know. */
    bool was_ended_here; /* By a callback, or canceled; not by the server or the network. */
    bool is_plain;       /* The URL is https://, and the server answered without TLS. */
};

/* Write up to @size bytes of what is sent, from @offset on, to @bytes; their number, at least 1, to
 * @n. It may begin again at 0. Any failure ends the exchange, with its status and error. */
typedef enum status (*exchange_read_cb)(void *data, uint64_t offset, uint8_t *bytes, size_t size,
                                        size_t *n, struct error *error);

/* Take the next part of the body; @answer has its status and head. A failure ends the exchange. */
typedef enum status (*exchange_write_cb)(void *data, const struct exchange_answer *answer,
                                         struct slice bytes, struct error *error);

/* All is borrowed. */
struct exchange_request {
    const char *method;
    const char *url;
    const struct name_value *fields; /* With "host", if that matters. */
    size_t n_fields;
    unsigned timeout_ms;     /* For all of it; 0: as long as it does not stall. */
    unsigned silence_ms;     /* While neither body moves; checked every second. 0: no limit. */
    struct slice body;       /* What is sent; data NULL: nothing. */
    exchange_read_cb read;   /* Or: what gives size_bytes of it. NULL: body. */
    exchange_write_cb write; /* What takes the body of a 2xx answer; NULL: answer->body. */
    void *data;              /* Of both. */
    uint64_t size_bytes;
    size_t max_body; /* Of a 2xx answer, in answer->body. */
};

/* STATUS_OK: a whole answer came, whatever it says. STATUS_TIMEOUT, STATUS_CANCELED. STATUS_IO: the
 * connection failed or broke. STATUS_INVALID: it will not work the next time either (the
 * certificate is not trusted, say). STATUS_TOO_LARGE: the answer is longer than max_body. Others
 * are those of the callbacks. @answer is written in any case; the caller closes it. */
MUST_USE enum status exchange_run(struct exchange_client *client,
                                  const struct exchange_request *request,
                                  struct exchange_answer *answer, struct error *error);

/* The value of a field (@name in any case), trimmed; empty if it is not there. */
struct slice exchange_field(const struct exchange_answer *answer, const char *name);
/* The same as text; false, and @value is untouched, if it is not there or does not fit. */
bool exchange_copy_field(const struct exchange_answer *answer, const char *name, char *value,
                         size_t size);

/* The server's clock, by the field Date, in seconds since 1970; false: there is none to be read. */
bool exchange_date(const struct exchange_answer *answer, int64_t *time_s);

void exchange_answer_close(struct exchange_answer *answer); /* Accepts a zeroed one. */
void exchange_close(struct exchange_client *client);        /* Accepts NULL. */

#endif

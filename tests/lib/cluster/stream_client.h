/* A client of the HTTP server that reads one answer while it is being written, and tells a whole
 * one from one that was cut. It fails the test when the server stays silent. */
#ifndef HOLDFAST_TESTS_LIB_STREAM_CLIENT_H
#define HOLDFAST_TESTS_LIB_STREAM_CLIENT_H

#include <llhttp.h>

#include "base/core/buffer.h"

struct stream_client {
    int fd;             /* The test may write to it, shut it or close it. */
    unsigned status;    /* 0: the head has not come yet. */
    struct buffer body; /* So far, without the framing. */
    bool is_whole;      /* The server has said that this is all. */
    /* Private. */
    llhttp_t parser;
    llhttp_settings_t settings;
};

/* Connect to loopback and send @request. */
void stream_open(struct stream_client *client, unsigned port, const char *request);

/* Read until the body ends with @text. */
void stream_expect(struct stream_client *client, const char *text);

/* Read until the end; true if the answer is whole, false if it was cut. */
bool stream_finish(struct stream_client *client);

/* Also closes the connection. */
void stream_close(struct stream_client *client);

#endif

#include "tests/lib/cluster/stream_client.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "tests/lib/api/client.h"

static int on_head(llhttp_t *parser)
{
    struct stream_client *client = parser->data;

    client->status = parser->status_code;
    return 0;
}

static int on_body(llhttp_t *parser, const char *at, size_t size)
{
    struct stream_client *client = parser->data;

    buffer_append(&client->body, at, size);
    return 0;
}

/* What follows is another answer. */
static int on_end(llhttp_t *parser)
{
    struct stream_client *client = parser->data;

    client->is_whole = true;
    return HPE_PAUSED;
}

void stream_open(struct stream_client *client, unsigned port, const char *request)
{
    *client = (struct stream_client){.fd = client_connect(port)};
    assert_true(client->fd >= 0);
    llhttp_settings_init(&client->settings);
    client->settings.on_headers_complete = on_head;
    client->settings.on_body = on_body;
    client->settings.on_message_complete = on_end;
    llhttp_init(&client->parser, HTTP_RESPONSE, &client->settings);
    client->parser.data = client;
    client_send(client->fd, request);
}

/* False at the end of the connection. */
static bool read_more(struct stream_client *client)
{
    char bytes[65536];
    enum llhttp_errno outcome;
    ssize_t got;

    do {
        got = recv(client->fd, bytes, sizeof(bytes), 0);
    } while (got < 0 && errno == EINTR);
    if (got < 0) {
        assert_int_equal(errno, ECONNRESET); /* Else it took too long. */
        return false;
    }
    outcome = got > 0 ? llhttp_execute(&client->parser, bytes, (size_t)got)
                      : llhttp_finish(&client->parser);
    if (got > 0 && outcome != HPE_OK && outcome != HPE_PAUSED) {
        fail_msg("no HTTP: %s", llhttp_get_error_reason(&client->parser));
    }
    return got > 0;
}

static bool ends_with(const struct buffer *body, const char *text)
{
    size_t size = strlen(text);

    return body->size >= size && memcmp(body->data + body->size - size, text, size) == 0;
}

void stream_expect(struct stream_client *client, const char *text)
{
    while (client->status == 0 || !ends_with(&client->body, text)) {
        if (client->is_whole || !read_more(client)) {
            fail_msg("the answer ended before \"%s\"", text);
        }
    }
}

bool stream_finish(struct stream_client *client)
{
    while (!client->is_whole && read_more(client)) {
    }
    return client->is_whole;
}

void stream_close(struct stream_client *client)
{
    buffer_close(&client->body);
    assert_int_equal(close(client->fd), 0);
}

/* A client for tests that are scripts. It sends about 40 requests a second until it gets SIGTERM:
 * in turn it writes the item NAME, reads it, appends an event to the session NAME, and reads that.
 *
 * usage: steady_client [FLAG...] NAMESPACE_URL NAME CA_FILE TOKEN
 *
 *   -k  send no idempotency keys
 *   -n  open a new connection for each request
 *   -r  repeat a request that fails; without this, nothing is sent twice
 *
 * Each answer is one line, written whole: "STATUS NUMBER KIND WHY". An event's data is its NUMBER.
 */
#include <curl/curl.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "tests/lib/base/patience.h"

#define PAUSE_US        25000
#define REPEAT_AFTER_MS 5000L /* Without an answer: the node may be gone. */
#define TEXT_BYTES      1024

static const struct kind {
    const char *name;
    const char *method;
    const char *collection;
    const char *suffix;
    const char *before; /* The body is the number between these two; NULL: there is none. */
    const char *after;
} kinds[] = {
    {"put", "PUT", "items", "", "", ""},
    {"get", "GET", "items", "", NULL, NULL},
    {"append", "POST", "sessions", "/events",
     "{\"create\":{},\"events\":[{\"type\":\"t\",\"data\":", "}]}"},
    {"session", "GET", "sessions", "", NULL, NULL},
};

struct client {
    CURL *curl;
    const char *url;
    const char *name;
    const char *token;
    bool has_keys;
    bool repeats;
    char why[CURL_ERROR_SIZE];
};

static volatile sig_atomic_t is_stopped;

static void on_term(int number)
{
    (void)number;
    is_stopped = 1;
}

static size_t on_body(const char *bytes, size_t size, size_t count, void *data)
{
    (void)bytes;
    (void)data;
    return size * count;
}

static void must(bool is_done)
{
    if (!is_done) {
        (void)fprintf(stderr, "steady_client: libcurl refuses an option, or has no memory\n");
        exit(1);
    }
}

#define SET(client, option, value) must(curl_easy_setopt((client)->curl, option, value) == CURLE_OK)

static void add_header(struct curl_slist **headers, const char *line)
{
    *headers = curl_slist_append(*headers, line);
    must(*headers != NULL);
}

/* Returns the status, or 0 if no whole answer came. */
static long send_once(struct client *client, const struct kind *kind, unsigned number)
{
    struct curl_slist *headers = NULL;
    char text[TEXT_BYTES];
    long status = 0;

    add_header(&headers, "Content-Type: application/json");
    (void)snprintf(text, sizeof text, "Authorization: Bearer %s", client->token);
    add_header(&headers, text);
    if (client->has_keys) {
        (void)snprintf(text, sizeof text, "Idempotency-Key: %s-%u", client->name, number);
        add_header(&headers, text);
    }
    SET(client, CURLOPT_HTTPHEADER, headers);
    (void)snprintf(text, sizeof text, "%s/%s/%s%s", client->url, kind->collection, client->name,
                   kind->suffix);
    SET(client, CURLOPT_URL, text);
    if (kind->before == NULL) {
        SET(client, CURLOPT_HTTPGET, 1L);
    } else {
        (void)snprintf(text, sizeof text, "%s%u%s", kind->before, number, kind->after);
        SET(client, CURLOPT_COPYPOSTFIELDS, text);
    }
    SET(client, CURLOPT_CUSTOMREQUEST, kind->method);
    client->why[0] = '\0';
    if (curl_easy_perform(client->curl) == CURLE_OK) {
        must(curl_easy_getinfo(client->curl, CURLINFO_RESPONSE_CODE, &status) == CURLE_OK);
    }
    curl_slist_free_all(headers);
    return status;
}

static long send_request(struct client *client, const struct kind *kind, unsigned number)
{
    time_t end = time(NULL) + PATIENCE_MS / 1000;
    long status;

    do {
        (void)usleep(PAUSE_US); /* A signal only makes it shorter. */
        status = send_once(client, kind, number);
    } while (client->repeats && (status == 0 || status >= 500) && time(NULL) < end);
    return status;
}

static int usage(void)
{
    (void)fprintf(stderr, "usage: steady_client [-knr] NAMESPACE_URL NAME CA_FILE TOKEN\n");
    return 2;
}

int main(int argc, char **argv)
{
    struct client client = {.curl = curl_easy_init(), .has_keys = true};
    int flag;

    must(client.curl != NULL);
    while ((flag = getopt(argc, argv, "knr")) != -1) {
        if (flag == 'k') {
            client.has_keys = false;
        } else if (flag == 'n') {
            SET(&client, CURLOPT_FORBID_REUSE, 1L);
        } else if (flag == 'r') {
            client.repeats = true;
        } else {
            return usage();
        }
    }
    if (argc - optind != 4) {
        return usage();
    }
    client.url = argv[optind];
    client.name = argv[optind + 1];
    client.token = argv[optind + 3];
    SET(&client, CURLOPT_CAINFO, argv[optind + 2]);
    SET(&client, CURLOPT_PROXY, "");
    SET(&client, CURLOPT_ERRORBUFFER, client.why);
    SET(&client, CURLOPT_WRITEFUNCTION, on_body);
    SET(&client, CURLOPT_TIMEOUT_MS, client.repeats ? REPEAT_AFTER_MS : (long)PATIENCE_MS);
    (void)signal(SIGTERM, on_term); /* Cannot fail for this signal. */

    for (unsigned number = 0; !is_stopped; number++) {
        const struct kind *kind = &kinds[number % (sizeof kinds / sizeof *kinds)];
        long status = send_request(&client, kind, number);

        if (printf("%ld %u %s %s\n", status, number, kind->name, client.why) < 0 ||
            fflush(stdout) != 0) {
            return 1;
        }
    }
    curl_easy_cleanup(client.curl);
    return 0;
}

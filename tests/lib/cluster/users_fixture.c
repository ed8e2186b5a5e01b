#include "tests/lib/cluster/users_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include <cmocka.h>
#include <openssl/sha.h>

#include "base/core/memory.h"
#include "base/text/hex.h"
#include "tests/lib/base/patience.h"

struct users_fixture *users_open(void)
{
    struct users_fixture *f = memory_new_zeroed(1, sizeof *f);

    assert_true(cluster_open(&f->cluster));
    jwt_issuer_open(&f->issuer, "ES256", "k1");
    return f;
}

static void make_admin(struct users_fixture *f, struct http_client *client)
{
    uint8_t hash[SHA256_DIGEST_LENGTH];
    char text[2 * sizeof hash + 1];
    char body[256];

    (void)SHA256((const uint8_t *)USERS_SECRET, sizeof USERS_SECRET - 1, hash); /* Gives @hash. */
    hex_text(hash, sizeof hash, text);
    (void)snprintf(body, sizeof body, "{\"rights\":[\"admin\"],\"sha256\":[\"%s\"]}", text);
    expect(&f->answer, client, 201, "PUT", "/v1/tokens/admin", NULL, body);
}

struct attempt {
    struct users_fixture *f;
    const char *issuer;
};

/* Nodes take an issuer once all of them know what that is. */
static bool has_put_issuer(void *data)
{
    const struct attempt *attempt = data;
    struct http_client client = cluster_client(&attempt->f->cluster.nodes[0]);
    struct http_response response = {0};
    bool is_put = http_call(&client, &response, "PUT", "/v1/issuers/users", NULL,
                            attempt->issuer) == HTTP_ANSWERED &&
                  response.status == 201;

    http_response_close(&response);
    http_client_close(&client);
    return is_put;
}

static bool is_closed(void *data)
{
    struct users_fixture *f = data;

    for (unsigned i = 0; i < CLUSTER_NODES; i++) {
        if (users_ask(f, i, "/v1/namespaces", NULL) != 401) {
            return false;
        }
    }
    return true;
}

void users_start(struct users_fixture *f)
{
    struct http_client client = cluster_client(&f->cluster.nodes[0]);
    struct buffer issuer = BUFFER_EMPTY;
    struct attempt attempt = {.f = f};

    assert_true(cluster_start(&f->cluster));
    buffer_append_format(&issuer,
                         "{\"issuer\":\"" USERS_ISSUER
                         "\",\"audience\":\"shop\",\"keys\":%s,\"rights\":" USERS_RIGHTS "}",
                         f->issuer.keys);
    buffer_append_byte(&issuer, 0);
    attempt.issuer = (const char *)issuer.data;
    assert_true(await_condition(has_put_issuer, &attempt));
    buffer_close(&issuer);
    make_admin(f, &client);
    expect(&f->answer, &client, 201, "PUT", "/v1/tokens/anonymous", NULL, "{\"rights\":[]}");
    http_client_close(&client);
    assert_true(await_condition(is_closed, f));
}

unsigned users_ask(struct users_fixture *f, unsigned node, const char *target, const char *headers)
{
    struct http_client client = cluster_client(&f->cluster.nodes[node]);
    struct http_response response = {0};
    unsigned status;

    assert_int_equal(http_call_patiently(&client, &response, "GET", target, headers, NULL),
                     HTTP_ANSWERED);
    status = response.status;
    http_response_close(&response);
    http_client_close(&client);
    return status;
}

void users_close(struct users_fixture *f)
{
    answer_close(&f->answer);
    jwt_issuer_close(&f->issuer);
    cluster_close(&f->cluster, f->passed);
    free(f);
}

static const char *users_token(struct users_fixture *f, const char *user, int ends_in_s)
{
    long long now_s = (long long)time(NULL);
    char claims[256];

    (void)snprintf(claims, sizeof claims,
                   "{\"iss\":\"" USERS_ISSUER "\",\"aud\":[\"shop\"],\"sub\":\"%s\",\"nbf\":%lld,"
                   "\"exp\":%lld}",
                   user, ends_in_s < 0 ? now_s + 2 * ends_in_s : now_s, now_s + ends_in_s);
    return jwt_issuer_sign(&f->issuer, claims);
}

const char *users_headers(struct users_fixture *f, const char *user, int ends_in_s)
{
    (void)snprintf(f->headers, sizeof f->headers, "Authorization: Bearer %s\r\n",
                   users_token(f, user, ends_in_s));
    return f->headers;
}

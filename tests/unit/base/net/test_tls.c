/* Two ends of a connection in memory: nodes that share a key, clients with a certificate, and those
 * who have neither. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>
#include <openssl/err.h>
#include <openssl/pem.h>

#include "base/net/authority.h"
#include "base/net/certificate.h"
#include "base/os/clock.h"
#include "base/os/files.h"
#include "tests/lib/base/scratch.h"

#define NOW_S   1800000000
#define PURPOSE "test"

struct end {
    struct tls *tls;
    struct buffer plain;
    struct buffer wire;
    enum status status;
};

static void give(struct end *from, struct end *to)
{
    struct buffer wire = buffer_take(&from->wire);

    if (to->status == STATUS_OK) {
        to->status = tls_take(to->tls, buffer_slice(&wire), &to->plain, &to->wire, NULL);
    }
    buffer_close(&wire);
}

/* True if both sides are ready. */
static bool shake(struct end *client, struct end *server)
{
    client->status = tls_take(client->tls, slice_of(NULL, 0), &client->plain, &client->wire, NULL);
    for (unsigned i = 0; i < 4; i++) {
        give(client, server);
        give(server, client);
    }
    return client->status == STATUS_OK && server->status == STATUS_OK &&
           tls_is_ready(client->tls) && tls_is_ready(server->tls);
}

static void close_end(struct end *end)
{
    tls_close(end->tls);
    buffer_close(&end->plain);
    buffer_close(&end->wire);
}

/* --- Nodes --- */

static bool find_secret(void *data, struct slice identity, uint8_t secret[TLS_SECRET_BYTES])
{
    return authority_find(data, identity, PURPOSE, secret);
}

static struct end node_with(const struct authority *authority, unsigned key)
{
    uint8_t secret[TLS_SECRET_BYTES];

    authority_derive(authority, key, PURPOSE, secret);
    return (struct end){.tls = tls_connect(authority_id(authority, key), secret)};
}

static bool can_connect(const struct authority *from, unsigned key, struct authority *to)
{
    struct end client = node_with(from, key);
    struct end server = {.tls = tls_accept_node(find_secret, to)};
    bool can = shake(&client, &server);

    assert_true(!can || strcmp(tls_identity(server.tls), authority_id(from, key)) == 0);
    close_end(&client);
    close_end(&server);
    return can;
}

static void nodes_with_one_authority_connect(void **state)
{
    struct authority *ours = authority_new();
    struct authority *others = authority_new();
    struct authority *both;
    struct authority *later;

    (void)state;
    assert_true(can_connect(ours, 0, ours));
    assert_false(can_connect(others, 0, ours));
    assert_int_equal(authority_extend(ours, &both, NULL), STATUS_OK);
    assert_int_equal(authority_reduce(both, &later, NULL), STATUS_OK);
    assert_true(can_connect(ours, 0, both)); /* While it is replaced, all reach each other. */
    assert_true(can_connect(both, 0, ours));
    assert_true(can_connect(later, 0, both));
    assert_false(can_connect(ours, 0, later));
    assert_int_equal(authority_reduce(later, &both, NULL), STATUS_INVALID);
    authority_release(ours);
    authority_release(others);
    authority_release(both);
    authority_release(later);
}

static void a_wrong_secret_under_a_known_name_is_refused(void **state)
{
    struct authority *authority = authority_new();
    uint8_t secret[TLS_SECRET_BYTES] = {1};
    struct end client = {.tls = tls_connect(authority_id(authority, 0), secret)};
    struct end server = {.tls = tls_accept_node(find_secret, authority)};

    (void)state;
    assert_false(shake(&client, &server));
    assert_int_equal(server.status, STATUS_PERMISSION);
    close_end(&client);
    close_end(&server);
    authority_release(authority);
}

static void what_is_said_arrives_in_any_pieces(void **state)
{
    struct authority *authority = authority_new();
    struct end client = node_with(authority, 0);
    struct end server = {.tls = tls_accept_node(find_secret, authority)};
    struct buffer text = BUFFER_EMPTY;

    (void)state;
    assert_true(shake(&client, &server));
    for (unsigned i = 0; i < 100000; i++) {
        buffer_append_byte(&text, (uint8_t)(i * 7 % 251));
    }
    assert_int_equal(tls_seal(client.tls, buffer_slice(&text), &client.wire, NULL), STATUS_OK);
    assert_true(client.wire.size > text.size);
    for (size_t at = 0; at < client.wire.size; at += 1000) {
        size_t size = client.wire.size - at < 1000 ? client.wire.size - at : 1000;

        assert_int_equal(tls_take(server.tls, slice_of(client.wire.data + at, size), &server.plain,
                                  &server.wire, NULL),
                         STATUS_OK);
    }
    assert_true(slice_equals(buffer_slice(&server.plain), buffer_slice(&text)));
    buffer_clear(&client.wire);
    tls_finish(client.tls, &client.wire);
    give(&client, &server);
    assert_int_equal(server.status, STATUS_END);
    assert_int_equal(tls_seal(server.tls, slice_of_string("x"), &server.wire, NULL), STATUS_OK);
    server.wire.data[server.wire.size - 1] ^= 1;
    give(&server, &client);
    assert_int_equal(client.status, STATUS_CORRUPT);
    buffer_close(&text);
    close_end(&client);
    close_end(&server);
    authority_release(authority);
}

/* Who is answered may have broken the connection behind the question. */
static void a_broken_connection_says_nothing_more(void **state)
{
    struct authority *authority = authority_new();
    struct end client = node_with(authority, 0);
    struct end server = {.tls = tls_accept_node(find_secret, authority)};

    (void)state;
    assert_true(shake(&client, &server));
    assert_int_equal(tls_seal(client.tls, slice_of_string("question"), &client.wire, NULL),
                     STATUS_OK);
    assert_int_equal(tls_seal(client.tls, slice_of_string("x"), &client.wire, NULL), STATUS_OK);
    client.wire.data[client.wire.size - 1] ^= 1;
    give(&client, &server);
    assert_true(slice_equals_string(buffer_slice(&server.plain), "question"));
    assert_int_equal(server.status, STATUS_CORRUPT);
    buffer_clear(&server.wire);
    assert_int_equal(tls_seal(server.tls, slice_of_string("answer"), &server.wire, NULL),
                     STATUS_OK);
    tls_finish(server.tls, &server.wire);
    assert_int_equal(server.wire.size, 0);
    close_end(&client);
    close_end(&server);
    authority_release(authority);
}

/* --- Clients --- */

static struct certificate *choose(void *data, const char *name)
{
    const char *names[] = {name, "127.0.0.1"};

    return authority_certify(data, names, 2, NOW_S);
}

/* What curl does with --cacert. */
static bool client_accepts(struct authority *authority, const struct authority *known,
                           const char *name)
{
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    struct end server = {.tls = tls_accept_client(choose, authority)};
    struct buffer pem = BUFFER_EMPTY;
    BIO *in = BIO_new(BIO_s_mem());
    BIO *out = BIO_new(BIO_s_mem());
    BIO *file;
    X509 *root;
    SSL *ssl;
    bool is_ready = false;

    authority_write_public(known, &pem);
    file = BIO_new_mem_buf(pem.data, (int)pem.size);
    while ((root = PEM_read_bio_X509(file, NULL, NULL, NULL)) != NULL) {
        assert_int_equal(X509_STORE_add_cert(SSL_CTX_get_cert_store(context), root), 1);
        X509_free(root);
    }
    BIO_free_all(file);
    X509_VERIFY_PARAM_set_time(SSL_CTX_get0_param(context), NOW_S);
    assert_int_equal(
        X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context), X509_V_FLAG_X509_STRICT), 1);
    ssl = SSL_new(context);
    SSL_set_bio(ssl, in, out);
    SSL_set_connect_state(ssl);
    SSL_set_verify(ssl, SSL_VERIFY_PEER, NULL);
    assert_int_equal(SSL_set_tlsext_host_name(ssl, name), 1);
    assert_int_equal(X509_VERIFY_PARAM_set1_host(SSL_get0_param(ssl), name, 0), 1);
    for (unsigned i = 0; i < 4 && !is_ready; i++) {
        char *sent;
        long size;

        is_ready = SSL_do_handshake(ssl) == 1;
        size = BIO_get_mem_data(out, &sent);
        server.status =
            tls_take(server.tls, slice_of(sent, (size_t)size), &server.plain, &server.wire, NULL);
        assert_int_equal(BIO_reset(out), 1);
        assert_true(server.wire.size == 0 ||
                    BIO_write(in, server.wire.data, (int)server.wire.size) > 0);
        buffer_clear(&server.wire);
    }
    ERR_clear_error();
    SSL_free(ssl);
    SSL_CTX_free(context);
    buffer_close(&pem);
    close_end(&server);
    return is_ready;
}

static void a_client_knows_the_cluster_by_any_name(void **state)
{
    struct authority *ours = authority_new();
    struct authority *others = authority_new();

    (void)state;
    assert_true(client_accepts(ours, ours, "state.example.com"));
    assert_true(client_accepts(ours, ours, "n1"));
    assert_false(client_accepts(ours, others, "n1"));
    authority_release(ours);
    authority_release(others);
}

static void an_authority_is_read_as_it_was_written(void **state)
{
    struct authority *first = authority_new();
    struct authority *authority;
    struct authority *read;
    struct buffer pem = BUFFER_EMPTY;
    uint8_t secrets[2][TLS_SECRET_BYTES];

    (void)state;
    assert_int_equal(authority_extend(first, &authority, NULL), STATUS_OK);
    authority_write(authority, &pem);
    assert_int_equal(authority_parse(buffer_slice(&pem), &read, NULL), STATUS_OK);
    assert_int_equal(authority_count(read), 2);
    for (unsigned i = 0; i < 2; i++) {
        assert_string_equal(authority_id(read, i), authority_id(authority, i));
        authority_derive(authority, i, PURPOSE, secrets[0]);
        authority_derive(read, i, PURPOSE, secrets[1]);
        assert_memory_equal(secrets[0], secrets[1], TLS_SECRET_BYTES);
    }
    authority_release(read);
    for (size_t size = 0; size < pem.size - 30; size += 50) { /* Half a copy. */
        struct slice part = slice_of(pem.data, size);

        if (authority_parse(part, &read, NULL) == STATUS_OK) {
            assert_int_equal(authority_count(read), 1); /* Exactly the first one. */
            assert_true(size < pem.size / 2 + 50);
            authority_release(read);
        }
    }
    buffer_clear(&pem);
    authority_write_public(authority, &pem);
    assert_null(memmem(pem.data, pem.size, "PRIVATE", 7));
    assert_int_equal(authority_parse(buffer_slice(&pem), &read, NULL), STATUS_INVALID);
    buffer_close(&pem);
    authority_release(first);
    authority_release(authority);
}

static void a_certificate_has_to_fit_its_key(void **state)
{
    const char *names[] = {"a.example.com", "::1"};
    struct authority *authority = authority_new();
    struct certificate *certificate = authority_certify(authority, names, 2, NOW_S);
    struct buffer pem = BUFFER_EMPTY;
    struct buffer other = BUFFER_EMPTY;
    struct certificate *read;

    (void)state;
    assert_true(certificate_is_for(certificate, "a.example.com"));
    assert_true(certificate_is_for(certificate, "::1"));
    assert_false(certificate_is_for(certificate, "example.com"));
    assert_int_equal(certificate_end_s(certificate), NOW_S + 31536000);
    certificate_release(certificate);
    authority_write(authority, &pem); /* A key and its certificate, in one file. */
    assert_int_equal(certificate_parse(buffer_slice(&pem), buffer_slice(&pem), &read, NULL),
                     STATUS_OK);
    certificate_release(read);
    assert_int_equal(certificate_parse(buffer_slice(&pem), slice_of_string("no key"), &read, NULL),
                     STATUS_INVALID);
    authority_release(authority);
    authority = authority_new();
    authority_write(authority, &other);
    assert_int_equal(certificate_parse(buffer_slice(&pem), buffer_slice(&other), &read, NULL),
                     STATUS_INVALID);
    buffer_close(&other);
    buffer_close(&pem);
    authority_release(authority);
}

static struct certificate *choose_now(void *data, const char *name)
{
    const char *names[] = {name[0] == '\0' ? "127.0.0.1" : name};

    return authority_certify(data, names, 1, (int64_t)(clock_wall_ms() / 1000));
}

static bool can_connect_to(struct tls_trust *trust, struct authority *server_authority,
                           const char *name)
{
    struct end client = {.tls = tls_connect_server(trust, name)};
    struct end server = {.tls = tls_accept_client(choose_now, server_authority)};
    bool can = shake(&client, &server);

    assert_true(can || client.status == STATUS_PERMISSION);
    close_end(&client);
    close_end(&server);
    return can;
}

static void a_client_connects_to_those_it_trusts(void **state)
{
    struct authority *ours = authority_new();
    struct authority *others = authority_new();
    struct buffer pem = BUFFER_EMPTY;
    struct tls_trust *trust;
    char directory[SCRATCH_BYTES];
    char path[SCRATCH_BYTES + 16];
    int fd;

    (void)state;
    scratch_directory(directory, "tls");
    (void)snprintf(path, sizeof path, "%s/ca.pem", directory);
    assert_int_equal(tls_trust_open(path, &trust, NULL), STATUS_INVALID);
    authority_write_public(ours, &pem);
    fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    assert_int_equal(files_write(fd, buffer_slice(&pem), path, NULL), STATUS_OK);
    assert_int_equal(close(fd), 0);
    assert_int_equal(tls_trust_open(path, &trust, NULL), STATUS_OK);

    assert_true(can_connect_to(trust, ours, "n1.invalid"));
    assert_true(can_connect_to(trust, ours, "127.0.0.1"));
    assert_false(can_connect_to(trust, ours, "127.0.0.2")); /* It says that it is another one. */
    assert_false(can_connect_to(trust, others, "n1.invalid"));
    tls_trust_close(trust);
    buffer_close(&pem);
    scratch_remove(directory);
    authority_release(ours);
    authority_release(others);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nodes_with_one_authority_connect),
        cmocka_unit_test(a_wrong_secret_under_a_known_name_is_refused),
        cmocka_unit_test(what_is_said_arrives_in_any_pieces),
        cmocka_unit_test(a_broken_connection_says_nothing_more),
        cmocka_unit_test(a_client_knows_the_cluster_by_any_name),
        cmocka_unit_test(an_authority_is_read_as_it_was_written),
        cmocka_unit_test(a_certificate_has_to_fit_its_key),
        cmocka_unit_test(a_client_connects_to_those_it_trusts),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Two nodes on loopback that have the keys of a cluster, or not, or others. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>
#include <openssl/ssl.h>

#include "base/os/files.h"
#include "raft/net/peer.h"
#include "tests/lib/base/scratch.h"
#include "tests/lib/base/split_key_update.h"
#include "tests/lib/raft/peer_fixture.h"

#define ENDS_S 4000000000u

struct keys {
    char directory[SCRATCH_BYTES];
    char *path;
    struct peer_keys keys;
};

/* Of the two nodes. */
static struct keys all[2];

/* NULL: the file is not there. */
static void give(struct keys *keys, const struct authority *authority)
{
    if (authority != NULL) {
        assert_int_equal(authority_file_store(keys->path, authority, NULL), STATUS_OK);
    }
    if (keys->keys.authority != NULL) {
        authority_file_look(keys->keys.authority);
    }
}

/* Let node @i start again with @authority. */
static void restart_with(struct peer_fixture *f, unsigned i, const struct authority *authority,
                         bool allows_insecure)
{
    struct keys *keys = &all[i];

    peer_close_node(&f->nodes[i]);
    authority_file_close(keys->keys.authority);
    keys->keys.authority = NULL;
    give(keys, authority);
    assert_int_equal(authority_file_open(keys->path, &keys->keys.authority, NULL), STATUS_OK);
    keys->keys.allows_insecure = allows_insecure;
    f->nodes[i].keys = &keys->keys;
    peer_open_node(&f->nodes[i], "127.0.0.1:0");
}

static int setup(void **state)
{
    for (unsigned i = 0; i < 2; i++) {
        all[i] = (struct keys){.keys = {.allows_insecure = false}};
        scratch_directory(all[i].directory, "keys");
        all[i].path = files_join(all[i].directory, "/authority.pem");
    }
    return peer_setup(state);
}

static int teardown(void **state)
{
    int failed = peer_teardown(state);

    for (unsigned i = 0; i < 2; i++) {
        authority_file_close(all[i].keys.authority);
        scratch_remove(all[i].directory);
        free(all[i].path);
    }
    return failed;
}

static enum node_link link_of(const struct peer_fixture *f, unsigned i)
{
    return peers_link(f->nodes[i].peers, 2 - i);
}

static bool both_are_encrypted(struct peer_fixture *f)
{
    return link_of(f, 0) == NODE_LINK_ENCRYPTED && link_of(f, 1) == NODE_LINK_ENCRYPTED;
}

static bool four_came(struct peer_fixture *f)
{
    return f->nodes[1].frames == 4;
}

static void with_one_authority_they_talk_encrypted(void **state)
{
    struct peer_fixture *f = *state;
    struct authority *authority = authority_new();
    struct frame frame = {.type = FRAME_FORWARD};
    size_t size = 5u << 20;
    uint8_t *bytes = calloc(1, size);

    assert_non_null(bytes);
    restart_with(f, 0, authority, false);
    restart_with(f, 1, authority, false);
    peer_meet(f);
    peer_run_until(f, peer_both_up);
    assert_true(both_are_encrypted(f));

    frame.forward.bundle = slice_of(bytes, size);
    for (unsigned i = 0; i < 4; i++) {
        assert_true(peers_send(f->nodes[0].peers, 2, &frame));
    }
    peer_run_until(f, four_came);
    assert_int_equal(f->nodes[1].bytes, 4 * size);
    free(bytes);
    authority_release(authority);
}

/* --- Who is refused --- */

static struct outcome {
    bool is_done;
    enum status status;
    char text[ERROR_MAX_TEXT + 1];
} outcome;

static void on_dialled(void *data, struct channel *channel, const struct frame_hello *welcome,
                       const struct error *error)
{
    (void)data;
    (void)welcome;
    outcome.is_done = true;
    outcome.status = channel == NULL ? error->status : STATUS_OK;
    (void)snprintf(outcome.text, sizeof outcome.text, "%s", channel == NULL ? error->text : "");
    channel_close(channel);
}

static bool is_done(struct peer_fixture *f)
{
    (void)f;
    return outcome.is_done;
}

/* Node 2 connects to @to, which it takes for node 1. */
static enum status dial(struct peer_fixture *f, const struct peer_node *to,
                        enum frame_purpose purpose, const char *invitation)
{
    const struct peers_call call = {.address = to->address,
                                    .purpose = purpose,
                                    .expected_id = 1,
                                    .invitation = invitation,
                                    .cb = on_dialled};
    struct dial *started;

    outcome = (struct outcome){.is_done = false};
    assert_int_equal(peers_dial(f->nodes[1].peers, &call, &started, NULL), STATUS_OK);
    peer_run_until(f, is_done);
    return outcome.status;
}

static void who_has_another_authority_or_none_is_refused(void **state)
{
    struct peer_fixture *f = *state;
    struct authority *authority = authority_new();
    struct authority *other = authority_new();

    restart_with(f, 0, authority, false);
    peer_meet(f);
    assert_int_equal(dial(f, &f->nodes[0], PURPOSE_CONTROL, NULL), STATUS_PERMISSION);
    assert_non_null(strstr(outcome.text, "copy authority.pem"));

    restart_with(f, 1, other, false);
    peer_meet(f);
    assert_int_equal(dial(f, &f->nodes[0], PURPOSE_CONTROL, NULL), STATUS_PERMISSION);
    assert_non_null(strstr(outcome.text, "same authority.pem"));
    authority_release(other);
    authority_release(authority);
}

static void a_node_with_an_authority_makes_no_plain_connection(void **state)
{
    struct peer_fixture *f = *state;
    struct authority *authority = authority_new();

    restart_with(f, 1, authority, false);
    peer_meet(f);
    assert_int_equal(dial(f, &f->nodes[0], PURPOSE_CONTROL, NULL), STATUS_PERMISSION);
    assert_int_equal(f->nodes[0].hellos, 0);
    authority_release(authority);
}

/* What a client of another kind says first. */
static void greet(SSL_CTX *context, struct buffer *bytes)
{
    SSL *ssl = SSL_new(context);
    BIO *in = BIO_new(BIO_s_mem());
    BIO *out = BIO_new(BIO_s_mem());
    char *text;
    long size;

    SSL_set_bio(ssl, in, out);
    assert_int_equal(SSL_connect(ssl), -1); /* It waits for an answer. */
    size = BIO_get_mem_data(out, &text);
    buffer_append(bytes, text, (size_t)size);
    SSL_free(ssl);
}

static void expect_alert(struct peer_fixture *f, SSL_CTX *context)
{
    struct buffer greeting = BUFFER_EMPTY;
    struct buffer said = BUFFER_EMPTY;
    int fd = peer_raw_connect(&f->nodes[0]);

    greet(context, &greeting);
    peer_raw_write(fd, greeting.data, greeting.size);
    peer_raw_read_to_end(f, fd, &said);
    assert_true(said.size > 0);
    assert_int_equal(said.data[0], 0x15); /* An alert, and nothing else. */
    assert_int_equal(said.size, 7);
    buffer_close(&said);
    buffer_close(&greeting);
}

static void who_speaks_an_older_tls_or_brings_no_key_is_refused(void **state)
{
    struct peer_fixture *f = *state;
    struct authority *authority = authority_new();
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());

    restart_with(f, 0, authority, true);
    expect_alert(f, context);
    assert_int_equal(SSL_CTX_set_max_proto_version(context, TLS1_2_VERSION), 1);
    expect_alert(f, context);
    SSL_CTX_free(context);
    authority_release(authority);
}

static void a_connection_that_leads_back_to_its_sender_is_refused(void **state)
{
    struct peer_fixture *f = *state;
    struct authority *authority = authority_new();
    struct peer_node alias; /* As behind a NAT: the node does not know that address as its own. */

    restart_with(f, 1, authority, false);
    peer_meet(f);
    (void)snprintf(alias.address, sizeof alias.address, "0.0.0.0:%u",
                   peers_port(f->nodes[1].peers));
    assert_int_equal(dial(f, &alias, PURPOSE_CONTROL, NULL), STATUS_MISMATCH);
    assert_int_equal(dial(f, &alias, PURPOSE_BULK, NULL), STATUS_MISMATCH);
    authority_release(authority);
}

/* Its length makes the first byte of a plain greeting that of an encrypted one. */
static void a_plain_greeting_of_any_length_is_taken_for_one(void **state)
{
    struct peer_fixture *f = *state;
    struct authority *authority = authority_new();
    struct frame frame = peer_good_hello(PURPOSE_CONTROL);
    char address[LIMIT_ADDRESS_BYTES + 1];
    struct buffer bytes = BUFFER_EMPTY;

    restart_with(f, 0, authority, true);
    memset(address, 'a', sizeof address);
    frame.hello.peer_address = slice_of(address, 0);
    frame.hello.id = 77; /* No member. */
    frame_encode(&frame, &bytes);
    frame.hello.peer_address =
        slice_of(address, (256 + 0x16 - (bytes.size - FRAME_HEADER_BYTES) % 256) % 256);
    buffer_clear(&bytes);
    frame_encode(&frame, &bytes);
    assert_int_equal(bytes.data[0], 0x16);
    peer_meet(f);
    peer_assert_refused(f, &frame, STATUS_NOT_FOUND, "");
    buffer_close(&bytes);
    authority_release(authority);
}

/* Run the loop until the node has answered the greeting of @tls; gives what is left to say. */
static void shake_hands(struct peer_fixture *f, int fd, struct tls *tls, struct buffer *wire)
{
    struct buffer plain = BUFFER_EMPTY;
    uint8_t bytes[4096];
    ssize_t size = 0;

    while (!tls_is_ready(tls)) {
        assert_int_equal(
            tls_take(tls, slice_of(bytes, size < 0 ? 0 : (size_t)size), &plain, wire, NULL),
            STATUS_OK);
        if (!tls_is_ready(tls)) {
            peer_raw_write(fd, wire->data, wire->size);
            buffer_clear(wire);
            (void)uv_run(&f->loop, UV_RUN_ONCE);
            size = recv(fd, bytes, sizeof bytes, MSG_DONTWAIT);
        }
    }
    buffer_close(&plain);
}

/* The node answers what came before it, and finds that it cannot. */
static void a_changed_record_ends_its_connection_alone(void **state)
{
    struct peer_fixture *f = *state;
    struct authority *authority = authority_new();
    struct frame frame = peer_good_hello(PURPOSE_BOOTSTRAP);
    struct buffer hello = BUFFER_EMPTY;
    struct buffer wire = BUFFER_EMPTY;
    struct buffer said = BUFFER_EMPTY;
    struct tls *tls;
    int fd;

    restart_with(f, 0, authority, false);
    restart_with(f, 1, authority, false);
    fd = peer_raw_connect(&f->nodes[0]);
    tls = peer_keys_connect(&all[1].keys, "", 0);
    shake_hands(f, fd, tls, &wire);
    frame_encode(&frame, &hello);
    assert_int_equal(tls_seal(tls, buffer_slice(&hello), &wire, NULL), STATUS_OK);
    assert_int_equal(tls_seal(tls, buffer_slice(&hello), &wire, NULL), STATUS_OK);
    wire.data[wire.size - 1] ^= 1;
    peer_raw_write(fd, wire.data, wire.size);
    peer_raw_read_to_end(f, fd, &said);
    assert_int_equal(f->nodes[0].hellos, 1);
    peer_meet(f);
    peer_run_until(f, peer_both_up);
    tls_close(tls);
    buffer_close(&hello);
    buffer_close(&wire);
    buffer_close(&said);
    authority_release(authority);
}

/* The key of node 1, for a client of OpenSSL's own. */
static int on_use_key(SSL *ssl, const EVP_MD *hash, const unsigned char **identity, size_t *size,
                      SSL_SESSION **session)
{
    static const uint8_t suite[] = {0x13, 0x01};
    const char *id = SSL_get_app_data(ssl);
    uint8_t secret[TLS_SECRET_BYTES];

    (void)hash;
    assert_true(peer_keys_find(&all[1].keys, slice_of_string(id), secret));
    *identity = (const unsigned char *)id;
    *size = strlen(id);
    *session = SSL_SESSION_new();
    return SSL_SESSION_set1_master_key(*session, secret, sizeof secret) &&
           SSL_SESSION_set_cipher(*session, SSL_CIPHER_find(ssl, suite)) &&
           SSL_SESSION_set_protocol_version(*session, TLS1_3_VERSION);
}

/* The node has to answer while it has only the first record of the KeyUpdate. */
static void a_split_key_update_ends_only_its_connection(void **state)
{
    struct peer_fixture *f = *state;
    struct authority *authority = authority_new();
    struct frame frame = peer_good_hello(PURPOSE_BOOTSTRAP);
    struct buffer bytes = BUFFER_EMPTY;
    struct buffer wire = BUFFER_EMPTY;
    SSL *ssl;
    int result;
    int fd;

    restart_with(f, 0, authority, false);
    restart_with(f, 1, authority, false);
    fd = peer_raw_connect(&f->nodes[0]);
    assert_int_equal(fcntl(fd, F_SETFL, O_NONBLOCK), 0);
    ssl = split_key_update_client(fd);
    assert_int_equal(SSL_set_app_data(ssl, (char *)authority_id(authority, 0)), 1);
    SSL_set_psk_use_session_callback(ssl, on_use_key);
    while ((result = SSL_do_handshake(ssl)) != 1) {
        assert_int_equal(SSL_get_error(ssl, result), SSL_ERROR_WANT_READ);
        (void)uv_run(&f->loop, UV_RUN_ONCE);
    }
    frame_encode(&frame, &bytes);
    split_key_update_begin(buffer_slice(&bytes), &wire);
    peer_raw_write(fd, wire.data, wire.size);
    peer_raw_read_to_end(f, fd, &bytes);
    assert_int_equal(f->nodes[0].hellos, 1);
    peer_meet(f);
    peer_run_until(f, peer_both_up);
    SSL_free(ssl);
    buffer_close(&bytes);
    buffer_close(&wire);
    authority_release(authority);
}

/* --- Invitations --- */

static void an_invitation_lets_a_leader_in_and_nobody_else(void **state)
{
    struct peer_fixture *f = *state;
    struct authority *authority = authority_new();
    struct authority *other = authority_new();
    char identity[TLS_IDENTITY_BYTES + 1];
    struct invitation invitation;

    invitation_make(authority, "n1", ENDS_S, &invitation);
    invitation_identify(&invitation, identity);
    all[0].keys.invitation = invitation;
    restart_with(f, 0, NULL, false);
    f->nodes[0].identity = IDENTITY_EMPTY;
    restart_with(f, 1, authority, false);
    assert_int_equal(dial(f, &f->nodes[0], PURPOSE_JOIN, identity), STATUS_OK);
    assert_int_equal(dial(f, &f->nodes[0], PURPOSE_CONTROL, identity), STATUS_PERMISSION);
    assert_int_equal(dial(f, &f->nodes[0], PURPOSE_JOIN, NULL), STATUS_PERMISSION);

    /* A relay has no secret of its own that would do. */
    give(&all[1], other);
    assert_int_equal(dial(f, &f->nodes[0], PURPOSE_JOIN, identity), STATUS_PERMISSION);
    authority_release(other);
    authority_release(authority);
}

/* --- Changes while they run --- */

static void an_open_cluster_becomes_an_encrypted_one(void **state)
{
    struct peer_fixture *f = *state;
    struct authority *authority = authority_new();

    restart_with(f, 0, NULL, true);
    restart_with(f, 1, NULL, true);
    peer_meet(f);
    peer_run_until(f, peer_both_up);
    assert_int_equal(link_of(f, 0), NODE_LINK_PLAIN);

    give(&all[1], authority);
    give(&all[0], authority);
    peer_run_until(f, both_are_encrypted);
    authority_release(authority);
}

static void one_that_has_no_authority_yet_is_reached_meanwhile(void **state)
{
    struct peer_fixture *f = *state;
    struct authority *authority = authority_new();

    restart_with(f, 0, authority, true);
    restart_with(f, 1, NULL, true);
    peer_meet(f);
    peer_run_until(f, peer_both_up);
    assert_int_equal(link_of(f, 0), NODE_LINK_PLAIN);
    assert_int_equal(link_of(f, 1), NODE_LINK_PLAIN);
    authority_release(authority);
}

static void the_next_key_takes_the_place_of_the_first(void **state)
{
    struct peer_fixture *f = *state;
    struct authority *first = authority_new();
    struct authority *both;
    struct authority *second;
    unsigned ups;

    assert_int_equal(authority_extend(first, &both, NULL), STATUS_OK);
    assert_int_equal(authority_reduce(both, &second, NULL), STATUS_OK);
    restart_with(f, 0, first, false);
    restart_with(f, 1, both, false);
    peer_meet(f);
    peer_run_until(f, peer_both_up);
    give(&all[0], both);
    ups = f->nodes[0].ups + f->nodes[1].ups;

    /* Node 1 knows the second key alone, and node 2 tries the first one still. */
    give(&all[0], second);
    while (f->nodes[0].ups + f->nodes[1].ups == ups) {
        uv_run(&f->loop, UV_RUN_ONCE);
    }
    assert_true(both_are_encrypted(f));

    restart_with(f, 1, first, false);
    peer_meet(f);
    assert_int_equal(dial(f, &f->nodes[0], PURPOSE_CONTROL, NULL), STATUS_PERMISSION);
    authority_release(second);
    authority_release(both);
    authority_release(first);
}

static bool both_are_parted(struct peer_fixture *f)
{
    return link_of(f, 0) == NODE_LINK_NONE && link_of(f, 1) == NODE_LINK_NONE;
}

static void a_member_that_never_gets_the_next_key_is_cut_off(void **state)
{
    struct peer_fixture *f = *state;
    struct authority *first = authority_new();
    struct authority *second = authority_new();

    restart_with(f, 0, first, false);
    restart_with(f, 1, first, false);
    peer_meet(f);
    peer_run_until(f, peer_both_up);
    give(&all[0], second);
    peer_run_until(f, both_are_parted);
    authority_release(second);
    authority_release(first);
}

/* --- Floods --- */

static void members_find_each_other_among_many_strangers(void **state)
{
    struct peer_fixture *f = *state;
    struct authority *authority = authority_new();
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    struct buffer greeting = BUFFER_EMPTY;
    int fds[100];

    greet(context, &greeting);
    restart_with(f, 0, authority, false);
    restart_with(f, 1, authority, false);
    for (unsigned i = 0; i < 100; i++) {
        fds[i] = peer_raw_connect(&f->nodes[0]);
        peer_raw_write(fds[i], greeting.data, i % 2 == 0 ? greeting.size : 40);
    }
    peer_meet(f);
    peer_run_until(f, peer_both_up);
    assert_true(both_are_encrypted(f));
    for (unsigned i = 0; i < 100; i++) {
        assert_int_equal(close(fds[i]), 0);
    }
    buffer_close(&greeting);
    SSL_CTX_free(context);
    authority_release(authority);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(with_one_authority_they_talk_encrypted),
        TEST(who_has_another_authority_or_none_is_refused),
        TEST(a_node_with_an_authority_makes_no_plain_connection),
        TEST(who_speaks_an_older_tls_or_brings_no_key_is_refused),
        TEST(a_connection_that_leads_back_to_its_sender_is_refused),
        TEST(a_plain_greeting_of_any_length_is_taken_for_one),
        TEST(a_changed_record_ends_its_connection_alone),
        TEST(a_split_key_update_ends_only_its_connection),
        TEST(an_invitation_lets_a_leader_in_and_nobody_else),
        TEST(an_open_cluster_becomes_an_encrypted_one),
        TEST(one_that_has_no_authority_yet_is_reached_meanwhile),
        TEST(the_next_key_takes_the_place_of_the_first),
        TEST(a_member_that_never_gets_the_next_key_is_cut_off),
        TEST(members_find_each_other_among_many_strangers),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

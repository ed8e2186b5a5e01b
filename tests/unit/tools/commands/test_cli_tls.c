/* The keys of a cluster as files: made, shown and replaced, as operators keep them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/net/authority_file.h"
#include "base/net/invitation.h"
#include "base/os/clock.h"
#include "base/os/saved_text.h"
#include "raft/model/identity.h"
#include "tests/lib/api/cli_fixture.h"
#include "tests/lib/base/scratch.h"

#define MOST_BYTES 65536

static char directory[SCRATCH_BYTES];
static char path[SCRATCH_BYTES + 16]; /* authority.pem in it. */

static int setup(void **state)
{
    scratch_directory(directory, "tls");
    (void)snprintf(path, sizeof path, "%s/authority.pem", directory);
    return cli_setup(state);
}

static int teardown(void **state)
{
    scratch_remove(directory);
    return cli_teardown(state);
}

static enum cli_exit call(struct cli_fixture *f, ...)
{
    static const char *const none[] = {NULL};
    enum cli_exit code;
    va_list words;

    va_start(words, f);
    code = cli_run_arguments(&f->cli, &f->options, none, words);
    va_end(words);
    return code;
}

static void make(struct cli_fixture *f)
{
    assert_int_equal(call(f, "tls", "new", path, NULL), CLI_OK);
}

static unsigned count(const char *text, const char *words)
{
    unsigned n = 0;

    while ((text = strstr(text, words)) != NULL) {
        text += strlen(words);
        n++;
    }
    return n;
}

static void read_id(unsigned key, char id[AUTHORITY_ID_BYTES + 1])
{
    struct authority *authority;

    assert_int_equal(authority_file_read(path, &authority, NULL), STATUS_OK);
    strcpy(id, authority_id(authority, key));
    authority_release(authority);
}

static void write_text(const char *to, struct slice text)
{
    FILE *file = fopen(to, "w");

    assert_non_null(file);
    assert_int_equal(fwrite(text.data, 1, text.size, file), text.size);
    assert_int_equal(fclose(file), 0);
}

static void a_new_key_is_for_its_owner_and_never_overwritten(void **state)
{
    struct cli_fixture *f = *state;
    char first[AUTHORITY_ID_BYTES + 1];
    char second[AUTHORITY_ID_BYTES + 1];
    struct stat facts;

    make(f);
    assert_int_equal(stat(path, &facts), 0);
    assert_int_equal(facts.st_mode & 0777, 0600);
    read_id(0, first);

    assert_int_equal(call(f, "tls", "new", path, NULL), CLI_CONFLICT);
    assert_non_null(strstr(f->cli.error.text, "tls rotate"));
    read_id(0, second);
    assert_string_equal(first, second);
}

static void a_new_key_may_go_to_standard_output(void **state)
{
    struct cli_fixture *f = *state;

    assert_int_equal(call(f, "tls", "new", "-", NULL), CLI_OK);
    assert_int_equal(access("-", F_OK), -1);
    write_text(path, slice_of_string(cli_output(f)));
    assert_int_equal(call(f, "tls", "ca", path, NULL), CLI_OK);
}

static void clients_get_the_certificate_alone(void **state)
{
    struct cli_fixture *f = *state;

    make(f);
    assert_int_equal(call(f, "tls", "ca", path, NULL), CLI_OK);
    assert_int_equal(count(cli_output(f), "BEGIN CERTIFICATE"), 1);
    assert_null(strstr(cli_output(f), "PRIVATE"));
    assert_int_equal(call(f, "tls", "ca", "-e", directory, NULL), CLI_OK);
    assert_int_equal(count(cli_output(f), "BEGIN CERTIFICATE"), 1);

    assert_int_equal(unlink(path), 0);
    assert_int_equal(call(f, "tls", "ca", "-e", directory, NULL), CLI_NOT_FOUND);
}

static void a_key_is_replaced_in_two_steps(void **state)
{
    struct cli_fixture *f = *state;
    char first[AUTHORITY_ID_BYTES + 1];
    char second[AUTHORITY_ID_BYTES + 1];
    char left[AUTHORITY_ID_BYTES + 1];

    make(f);
    read_id(0, first);
    assert_int_equal(call(f, "tls", "rotate", path, "--finish", NULL), CLI_CONFLICT);
    assert_int_equal(call(f, "tls", "rotate", path, NULL), CLI_OK);
    read_id(0, left);
    assert_string_equal(left, first);
    read_id(1, second);
    assert_int_equal(call(f, "tls", "ca", path, NULL), CLI_OK);
    assert_int_equal(count(cli_output(f), "BEGIN CERTIFICATE"), 2);

    /* Somebody who is not sure whether it was done does it again. */
    assert_int_equal(call(f, "tls", "rotate", path, NULL), CLI_CONFLICT);
    assert_non_null(strstr(f->cli.error.text, "--finish"));
    assert_int_equal(call(f, "tls", "rotate", path, "--finish", NULL), CLI_OK);
    read_id(0, left);
    assert_string_equal(left, second);
}

/* As Kubernetes and configuration tools put files in their place. */
static void a_link_stays_one(void **state)
{
    struct cli_fixture *f = *state;
    char link[sizeof path + 8];
    struct stat facts;

    make(f);
    (void)snprintf(link, sizeof link, "%s.link", path);
    assert_int_equal(symlink(path, link), 0);
    assert_int_equal(call(f, "tls", "rotate", link, NULL), CLI_OK);
    assert_int_equal(lstat(link, &facts), 0);
    assert_true(S_ISLNK(facts.st_mode));
    assert_int_equal(call(f, "tls", "ca", path, NULL), CLI_OK);
    assert_int_equal(count(cli_output(f), "BEGIN CERTIFICATE"), 2);
}

/* Windows' editors: a byte-order mark, and CR LF. */
static void a_file_that_was_saved_by_another_editor_is_read(void **state)
{
    struct cli_fixture *f = *state;
    struct buffer text = BUFFER_EMPTY;
    struct buffer saved = BUFFER_EMPTY;

    make(f);
    assert_int_equal(saved_text_read(path, MOST_BYTES, &text, NULL), STATUS_OK);
    buffer_append_string(&saved, "\xef\xbb\xbf");
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] == '\n') {
            buffer_append_byte(&saved, '\r');
        }
        buffer_append_byte(&saved, text.data[i]);
    }
    write_text(path, buffer_slice(&saved));
    assert_int_equal(call(f, "tls", "ca", path, NULL), CLI_OK);
    buffer_close(&text);
    buffer_close(&saved);
}

/* Half a copy, the certificate alone, the key alone, another kind of key. */
static void what_is_no_whole_key_is_refused(void **state)
{
    static const char other[] = "-----BEGIN PRIVATE KEY-----\n"
                                "MC4CAQAwBQYDK2VwBCIEINTuctv5E1hK1bbY8fdp+K06/nwoy/HU++CXqI9EdVhC\n"
                                "-----END PRIVATE KEY-----\n"; /* RFC 8410 */
    struct cli_fixture *f = *state;
    struct buffer text = BUFFER_EMPTY;
    struct slice pem;
    struct slice certificate;
    size_t key_size;

    make(f);
    assert_int_equal(saved_text_read(path, MOST_BYTES, &text, NULL), STATUS_OK);
    pem = buffer_slice(&text);
    key_size =
        (size_t)((const uint8_t *)memmem(pem.data, pem.size, "-----BEGIN CERT", 15) - pem.data);
    certificate = slice_from(pem, key_size);
    {
        const struct slice cases[] = {slice_of(pem.data, pem.size / 2), certificate,
                                      slice_of(pem.data, key_size), slice_of_string(other),
                                      slice_of_string("")};

        for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
            write_text(path, cases[i]);
            assert_int_equal(call(f, "tls", "ca", path, NULL), CLI_FAILURE);
            assert_non_null(strstr(f->cli.error.text, "not a complete authority.pem"));
            assert_int_equal(call(f, "tls", "rotate", path, NULL), CLI_FAILURE);
        }
    }
    buffer_close(&text);
}

/* What a member's directory says of it (raft/model/identity.h). */
static void make_member(void)
{
    struct identity *identity = calloc(1, sizeof *identity);
    struct identity_directory *opened;

    assert_non_null(identity);
    assert_int_equal(identity_open(directory, "n1", &opened, identity, NULL), STATUS_OK);
    identity->stage = IDENTITY_MEMBER;
    identity->id = 7;
    identity->n_members = 2;
    strcpy(identity->cluster_id, "0b0ff1ce-0000-4000-8000-000000000001");
    strcpy(identity->name, "n1");
    identity->members[0].id = 7;
    strcpy(identity->members[0].name, "n1");
    strcpy(identity->members[0].peer_address, "10.0.0.1:7081");
    strcpy(identity->members[0].api_address, "10.0.0.1:7080");
    identity->members[1].id = 8;
    strcpy(identity->members[1].name, "n3");
    strcpy(identity->members[1].peer_address, "10.0.0.3:7081");
    strcpy(identity->members[1].api_address, "10.0.0.3:7080");
    assert_int_equal(identity_store(opened, identity, NULL), STATUS_OK);
    identity_close(opened);
    free(identity);
}

static void an_invitation_is_the_command_for_the_new_node(void **state)
{
    struct cli_fixture *f = *state;
    struct invitation invitation;
    const char *text;
    char word[INVITATION_TEXT_BYTES];

    assert_int_equal(call(f, "member", "invite", "n2", "-e", directory, NULL), CLI_NOT_FOUND);
    make_member();
    assert_int_equal(call(f, "member", "invite", "n2", "-e", directory, NULL), CLI_NOT_FOUND);
    make(f);
    assert_int_equal(
        call(f, "member", "invite", "n2", "-e", directory, "--peer-address", "10.0.0.2", NULL),
        CLI_OK);
    assert_non_null(strstr(cli_output(f), "holdfastd --name n2 --api-address 10.0.0.2:7080 "
                                          "--peer-address 10.0.0.2:7081 "
                                          "--join http://10.0.0.1:7080,http://10.0.0.3:7080 "
                                          "--invitation "));
    text = strstr(cli_output(f), INVITATION_PREFIX);
    assert_non_null(text);
    (void)snprintf(word, sizeof word, "%.*s", (int)strcspn(text, "\n"), text);
    assert_int_equal(invitation_read(word, "n2", clock_wall_ms() / 1000, &invitation, NULL),
                     STATUS_OK);

    assert_int_equal(call(f, "member", "invite", "n 2", "-e", directory, NULL), CLI_USAGE);
    assert_int_equal(call(f, "member", "invite", "n2", "-e", directory, NULL), CLI_OK);
    assert_non_null(strstr(cli_output(f), "--peer-address ADDRESS"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_new_key_is_for_its_owner_and_never_overwritten),
        TEST(a_new_key_may_go_to_standard_output),
        TEST(clients_get_the_certificate_alone),
        TEST(a_key_is_replaced_in_two_steps),
        TEST(a_link_stays_one),
        TEST(a_file_that_was_saved_by_another_editor_is_read),
        TEST(what_is_no_whole_key_is_refused),
        TEST(an_invitation_is_the_command_for_the_new_node),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

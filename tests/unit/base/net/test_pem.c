/* PEM files as people save them are read whole, or refused with the line that is wrong. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/net/authority.h"
#include "base/net/certificate.h"
#include "base/net/pem.h"

#define BLOCK(end) "-----BEGIN A-B C-----" end "QUJD" end "-----END A-B C-----"
#define STRICT     BLOCK("\n") "\n"

static void every_block_is_found(void **state)
{
    static const char *const files[] = {
        STRICT STRICT,
        BLOCK("\n") BLOCK("\n"),
        BLOCK("\r\n") "\r\n" BLOCK("\r\n"),
        BLOCK("\r") "\r" BLOCK("\r"),
        "\xef\xbb\xbf" STRICT "\xef\xbb\xbf" STRICT,
        "Bag Attributes\n  friendlyName: a\n" STRICT "subject=CN = b\n" STRICT "the end",
        "  " BLOCK(" \n  ") "\n\t" BLOCK("\n\n"),
        BLOCK(" ") " " BLOCK(""),
        "\"" BLOCK("\\n") "\\n" BLOCK("\\r\\n") "\"",
        "Paste from -----BEGIN A-B C----- on:\n" STRICT "#" STRICT STRICT,
    };

    (void)state;
    for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
        struct buffer clean;

        assert_int_equal(pem_clean(slice_of_string(files[i]), &clean, NULL), STATUS_OK);
        if (!slice_equals_string(buffer_slice(&clean), STRICT STRICT)) {
            fail_msg("file %zu: %.*s", i, (int)clean.size, (const char *)clean.data);
        }
        pem_close(&clean);
    }
}

static void a_damaged_block_is_refused_with_its_line(void **state)
{
    static const char *const files[] = {
        STRICT "-----BEGIN A",
        STRICT "-----BEGIN A-B C-----\nQUJD\n",
        STRICT "-----BEGIN A-B C-----\nQUJD\n" STRICT,
        STRICT "-----BEGIN A-B C-----\nQUJ\n-----END A-B C-----\n",
        STRICT "-----BEGIN A-B C-----\nQU*D\n-----END A-B C-----\n",
        STRICT "-----BEGIN A-B C-----\nQUJD\n-----END C-----\n",
        STRICT "-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\n",
    };
    struct buffer clean;
    struct error error;

    (void)state;
    for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
        assert_int_equal(pem_clean(slice_of_string(files[i]), &clean, &error), STATUS_INVALID);
        assert_non_null(strstr(error.text, "line 4 "));
    }
    assert_non_null(strstr(error.text, "password"));
}

/* Two keys, each followed by its certificate, without any line feed. */
static struct buffer make_glued(void)
{
    struct authority *first = authority_new();
    struct buffer glued = BUFFER_EMPTY;
    struct buffer pem = BUFFER_EMPTY;
    struct authority *both;

    assert_int_equal(authority_extend(first, &both, NULL), STATUS_OK);
    authority_write(both, &pem);
    for (size_t i = 0; i < pem.size; i++) {
        buffer_append(&glued, &pem.data[i], pem.data[i] == '\n' ? 0 : 1);
    }
    buffer_close(&pem);
    authority_release(both);
    authority_release(first);
    return glued;
}

static void a_chain_and_an_authority_are_read_whole(void **state)
{
    struct buffer glued = make_glued();
    struct slice text = buffer_slice(&glued);
    SSL_CTX *context = SSL_CTX_new(TLS_server_method());
    SSL *ssl = SSL_new(context);
    struct certificate *certificate;
    struct authority *authority;
    STACK_OF(X509) *chain = NULL;

    (void)state;
    assert_int_equal(certificate_parse(text, text, &certificate, NULL), STATUS_OK);
    assert_true(certificate_use(certificate, ssl));
    assert_int_equal(SSL_get0_chain_certs(ssl, &chain), 1);
    assert_int_equal(sk_X509_num(chain), 1);
    assert_int_equal(authority_parse(text, &authority, NULL), STATUS_OK);
    assert_int_equal(authority_count(authority), 2);

    authority_release(authority);
    certificate_release(certificate);
    SSL_free(ssl);
    SSL_CTX_free(context);
    buffer_close(&glued);
}

static void a_chain_is_not_cut_at_a_damaged_certificate(void **state)
{
    struct buffer glued = make_glued();
    struct certificate *certificate;
    struct error error;

    (void)state;
    buffer_append_string(&glued, "-----BEGIN CERTIFICATE-----\nQUJD\n-----END CERTIFICATE-----\n");
    assert_int_equal(
        certificate_parse(buffer_slice(&glued), buffer_slice(&glued), &certificate, &error),
        STATUS_INVALID);
    assert_non_null(strstr(error.text, "certificate 3 is damaged"));
    buffer_close(&glued);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_block_is_found),
        cmocka_unit_test(a_damaged_block_is_refused_with_its_line),
        cmocka_unit_test(a_chain_and_an_authority_are_read_whole),
        cmocka_unit_test(a_chain_is_not_cut_at_a_damaged_certificate),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

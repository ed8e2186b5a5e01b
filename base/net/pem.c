#include "base/net/pem.h"

#include <ctype.h>

#include <openssl/err.h>
#include <openssl/pem.h>

#include "base/core/check.h"
#include "base/os/saved_text.h"

#define BEGIN       "-----BEGIN "
#define END         "-----END "
#define DASHES      "-----"
#define ENCRYPTED   "Proc-Type:" /* Header of a password-protected key in the legacy format. */
#define LINE_BYTES  64u
#define LABEL_BYTES 64u
#define MOST_BYTES  (16u << 20)

/* --- Normalizing --- */

/* If @text begins with @start, advance past it and return true. */
static bool take(struct slice *text, struct slice start)
{
    if (!slice_starts_with(*text, start)) {
        return false;
    }
    *text = slice_from(*text, start.size);
    return true;
}

static bool take_string(struct slice *text, const char *start)
{
    return take(text, slice_of_string(start));
}

static void skip_space(struct slice *text)
{
    static const char *const spaces[] = {" ", "\t", "\r", "\n", "\\n", "\\r", "\xc2\xa0"};
    size_t i = 0;

    while (i < sizeof spaces / sizeof *spaces) {
        i = take_string(text, spaces[i]) ? 0 : i + 1;
    }
}

static bool take_label(struct slice *text, struct slice *label)
{
    size_t size = 0;

    while (size < text->size && size < LABEL_BYTES && isprint(text->data[size]) &&
           !slice_starts_with(slice_from(*text, size), slice_of_string(DASHES))) {
        size++;
    }
    *label = slice_of(text->data, size);
    *text = slice_from(*text, size);
    return take_string(text, DASHES);
}

static bool is_base64(uint8_t c)
{
    return isalnum(c) || c == '+' || c == '/' || c == '=';
}

/* Append the block at @text, which starts just after BEGIN, to @clean and advance past it.
 * Returns an error message, or NULL on success. */
static const char *copy_block(struct slice *text, struct buffer *clean)
{
    struct slice label;
    size_t n = 0;

    if (!take_label(text, &label)) {
        return "is truncated or damaged";
    }
    skip_space(text);
    if (take_string(text, ENCRYPTED)) {
        return "is a password-protected private key, which is not supported";
    }
    buffer_append_format(clean, BEGIN "%.*s" DASHES, (int)label.size, (const char *)label.data);
    for (; text->size > 0 && is_base64(text->data[0]); n++) {
        buffer_append_string(clean, n % LINE_BYTES == 0 ? "\n" : "");
        buffer_append_byte(clean, text->data[0]);
        *text = slice_from(*text, 1);
        skip_space(text);
    }
    if (n == 0 || n % 4 != 0 || !take_string(text, END) || !take(text, label) ||
        !take_string(text, DASHES)) {
        return "is truncated or damaged";
    }
    buffer_append_format(clean, "\n" END "%.*s" DASHES "\n", (int)label.size,
                         (const char *)label.data);
    return NULL;
}

/* @before is the text between the previous block and a BEGIN marker. Returns the part that is on
 * the marker's line, without leading white space. */
static struct slice find_lead(struct slice before)
{
    size_t start = before.size;
    struct slice lead;

    while (start > 0 && before.data[start - 1] != '\n' && before.data[start - 1] != '\r') {
        start--;
    }
    lead = slice_from(before, start);
    /* Skip a byte-order mark, with which each of several concatenated files may begin. */
    (void)take_string(&lead, "\xef\xbb\xbf");
    skip_space(&lead);
    return lead;
}

static size_t line_of(struct slice text, const uint8_t *at)
{
    struct slice before = slice_of(text.data, (size_t)(at - text.data) + 1);
    struct slice line;
    size_t n = 0;

    while (saved_text_next_line(&before, &line)) {
        n++;
    }
    return n;
}

enum status pem_clean(struct slice text, struct buffer *clean, struct error *error)
{
    struct buffer made = BUFFER_EMPTY;
    struct slice rest = text;
    const uint8_t *at;

    /* Reserve once, because reallocating would leave copies of a private key in freed memory. */
    (void)buffer_reserve(&made, 2 * text.size + 1);
    while (rest.size > 0 && (at = memmem(rest.data, rest.size, BEGIN, strlen(BEGIN))) != NULL) {
        struct slice lead = find_lead(slice_of(rest.data, (size_t)(at - rest.data)));
        size_t size = made.size;
        const char *fault;

        rest = slice_from(rest, (size_t)(at - rest.data) + strlen(BEGIN));
        if (lead.size > 0 && lead.data[0] == '#') {
            continue;
        }
        fault = copy_block(&rest, &made);
        if (fault != NULL && lead.size == 0) {
            pem_close(&made);
            return error_set(error, STATUS_INVALID, "the PEM block starting on line %zu %s",
                             line_of(text, at), fault);
        }
        /* Discard an invalid block that starts mid-line: it is prose that merely mentions BEGIN. */
        made.size = fault == NULL ? made.size : size;
    }
    *clean = made;
    return STATUS_OK;
}

void pem_close(struct buffer *clean)
{
    if (clean->capacity > 0) {
        explicit_bzero(clean->data, clean->capacity);
    }
    buffer_close(clean);
}

/* --- Certificates --- */

enum status pem_certificates(struct slice clean, STACK_OF(X509) * *certificates,
                             struct error *error)
{
    BIO *bio = BIO_new_mem_buf(clean.data, (int)clean.size);
    STACK_OF(X509) *read = sk_X509_new_null();
    X509 *next;
    bool is_whole;
    int n = 0;

    CHECK(bio != NULL && read != NULL);
    ERR_clear_error();
    while ((next = PEM_read_bio_X509_AUX(bio, NULL, NULL, "")) != NULL) {
        n = sk_X509_push(read, next);
        CHECK(n > 0);
    }
    is_whole = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
    ERR_clear_error();
    BIO_free_all(bio);
    if (!is_whole) {
        sk_X509_pop_free(read, X509_free);
        return error_set(error, STATUS_INVALID, "certificate %d is damaged", n + 1);
    }
    *certificates = read;
    return STATUS_OK;
}

enum status pem_read_trusted(const char *path, struct buffer *clean, struct error *error)
{
    static const char end[] = "CERTIFICATE" DASHES;
    struct buffer made = BUFFER_EMPTY;
    struct buffer text;
    enum status status = saved_text_read(path, MOST_BYTES, &text, error);
    bool is_empty;

    if (status != STATUS_OK) {
        if (error != NULL) {
            error->status = STATUS_INVALID;
        }
        return STATUS_INVALID;
    }
    is_empty = text.size == 0;
    status = pem_clean(buffer_slice(&text), &made, error);
    pem_close(&text);
    if (status != STATUS_OK) {
        /* Ignore error_prefix()'s result, which is STATUS_IO if @error is NULL. */
        (void)error_prefix(error, "\"%s\"", path);
        return status;
    }
    if (made.size == 0 || memmem(made.data, made.size, end, sizeof end - 1) == NULL) {
        pem_close(&made);
        return error_set(error, STATUS_INVALID, "\"%s\" %s", path,
                         is_empty ? "is empty" : "contains no certificate in PEM format");
    }
    *clean = made;
    return STATUS_OK;
}

#include "api/keys/known_issuers.h"

#include <stdlib.h>
#include <xxhash.h>

#include "base/core/limits.h"
#include "base/core/memory.h"
#include "storage/nouns/issuer.h"

#define SHOWN_BYTES 120 /* Maximum bytes of a claim that an error message quotes. */

static struct buffer copy_of(struct slice text)
{
    struct buffer copy = BUFFER_EMPTY;

    buffer_append_slice(&copy, text);
    return copy;
}

static uint64_t hash_terms(const struct issuer_row *row)
{
    const struct slice terms[] = {row->issuer,  row->audience, issuer_audience_claim(row),
                                  row->subject, row->rights,   row->origins};
    uint64_t hash = row->created_at_ms;

    for (size_t i = 0; i < sizeof terms / sizeof *terms; i++) {
        hash = XXH3_64bits_withSeed(terms[i].data, terms[i].size, hash + i);
    }
    return hash;
}

static struct known_issuer *issuer_new(const struct issuer_row *row)
{
    struct known_issuer *issuer = memory_new_zeroed(1, sizeof *issuer);

    issuer->name = copy_of(row->name);
    issuer->issuer = copy_of(row->issuer);
    issuer->audiences = copy_of(row->audience);
    issuer->audience_claim = copy_of(issuer_audience_claim(row));
    issuer->subject = copy_of(row->subject);
    issuer->rights = copy_of(row->rights);
    issuer->revision = row->revision;
    issuer->terms = hash_terms(row);
    return issuer;
}

static void issuer_free(struct known_issuer *issuer)
{
    buffer_close(&issuer->name);
    buffer_close(&issuer->issuer);
    buffer_close(&issuer->audiences);
    buffer_close(&issuer->audience_claim);
    buffer_close(&issuer->subject);
    buffer_close(&issuer->rights);
    jwt_keys_free(issuer->keys);
    free(issuer);
}

void known_issuers_close(struct known_issuers *issuers)
{
    for (unsigned i = 0; i < issuers->n; i++) {
        issuer_free(issuers->list[i]);
    }
    free(issuers->list);
    *issuers = (struct known_issuers){0};
}

/* --- Refreshing the cache --- */

/* The old and the new issuer list. Unchanged issuers are moved from the old to the new. */
struct refresh {
    struct known_issuers *old;
    struct known_issuers next;
};

/* Remove and return the cached issuer for @row; NULL if the issuer is new or has changed. */
static struct known_issuer *take_unchanged(struct known_issuers *old, const struct issuer_row *row)
{
    for (unsigned i = 0; i < old->n; i++) {
        struct known_issuer *issuer = old->list[i];

        if (issuer != NULL && issuer->revision == row->revision &&
            slice_equals(buffer_slice(&issuer->name), row->name)) {
            old->list[i] = NULL;
            return issuer;
        }
    }
    return NULL;
}

static bool on_row(void *data, const struct issuer_row *row)
{
    struct refresh *refresh = data;
    struct known_issuers *next = &refresh->next;
    struct known_issuer *issuer = take_unchanged(refresh->old, row);

    next->list = memory_resize(next->list, (next->n + 1) * sizeof(struct known_issuer *));
    next->list[next->n++] = issuer == NULL ? issuer_new(row) : issuer;
    return true;
}

enum status known_issuers_refresh(struct known_issuers *issuers, struct view *view,
                                  known_issuer_cb forget, void *data)
{
    struct refresh refresh = {.old = issuers};
    struct issuers_row summary;
    enum status status = view_issuers_summary(view, &summary);

    if (status != STATUS_OK || summary.revision == issuers->revision) {
        return status;
    }
    refresh.next.revision = summary.revision;
    status = view_all_issuers(view, on_row, &refresh);
    for (unsigned i = 0; i < issuers->n; i++) {
        if (issuers->list[i] != NULL) {
            forget(data, issuers->list[i]);
            issuer_free(issuers->list[i]);
        }
    }
    free(issuers->list);
    *issuers = refresh.next;
    if (status != STATUS_OK) {
        issuers->revision = 0; /* The list is incomplete, so force a reload next time. */
    }
    return status;
}

/* --- Lookup --- */

static bool is_for(const struct jwt *jwt, const struct known_issuer *issuer)
{
    struct slice audiences = buffer_slice(&issuer->audiences);
    struct slice audience;

    while (issuer_next_audience(&audiences, &audience)) {
        if (jwt_is_for(jwt, buffer_slice(&issuer->audience_claim), audience)) {
            return true;
        }
    }
    return false;
}

static enum status refuse_audience(const struct jwt *jwt, const struct known_issuer *issuer,
                                   struct error *error)
{
    struct slice claim = buffer_slice(&issuer->audience_claim);

    return error_set(
        error, STATUS_PERMISSION, "its \"%.*s\" %s", (int)claim.size, (const char *)claim.data,
        jwt_has_claim(jwt, claim) ? "is not an audience configured for its issuer"
                                  : "is missing: if another claim identifies the application, such "
                                    "as client_id or azp, set it as the issuer's audience_claim");
}

/* Build the error for an unknown "iss". The message does not name the configured issuers. */
static enum status refuse_issuer(const struct jwt *jwt, struct error *error)
{
    struct buffer name = BUFFER_EMPTY;

    jwt_append_claim(jwt, slice_of_string("iss"), &name);
    if (name.size == 0) {
        return error_set(error, STATUS_NOT_FOUND, "it has no \"iss\" claim to identify its issuer");
    }
    (void)error_set(error, STATUS_NOT_FOUND, /* The status is returned below. */
                    "its \"iss\" is \"%.*s\", and the cluster has no such issuer: the value must "
                    "match exactly, including any trailing slash",
                    (int)(name.size < SHOWN_BYTES ? name.size : SHOWN_BYTES),
                    (const char *)name.data);
    buffer_close(&name);
    return STATUS_NOT_FOUND;
}

enum status known_issuers_find(struct known_issuers *issuers, const struct jwt *jwt,
                               struct known_issuer **issuer, struct error *error)
{
    const struct known_issuer *author = NULL;

    for (unsigned i = 0; i < issuers->n; i++) {
        struct known_issuer *candidate = issuers->list[i];

        if (!jwt_is_by(jwt, buffer_slice(&candidate->issuer))) {
            continue;
        }
        if (is_for(jwt, candidate)) {
            *issuer = candidate;
            return STATUS_OK;
        }
        author = author == NULL ? candidate : author;
    }
    return author != NULL ? refuse_audience(jwt, author, error) : refuse_issuer(jwt, error);
}

const struct jwt_keys *known_issuer_keys(struct known_issuer *issuer, struct view *view)
{
    struct issuer_row row;

    if (issuer->keys == NULL &&
        (view_issuer(view, buffer_slice(&issuer->name), &row) != STATUS_OK ||
         jwt_keys_parse(row.keys, &issuer->keys, NULL) != STATUS_OK)) {
        return NULL;
    }
    return issuer->keys;
}

/* Issuers: the providers whose JSON Web Tokens authenticate users, and the rights of those users.
 *
 * No such token is accepted until an admin has created an entry for its issuer. Two entries with
 * the same "iss" value and the same audience claim must not have an audience in common. */
#ifndef HOLDFAST_STORAGE_ISSUER_H
#define HOLDFAST_STORAGE_ISSUER_H

#include "storage/state/execution.h"
#include "storage/state/view.h"

#define ISSUER_SUBJECT  "sub" /* Default claim for the user id. */
#define ISSUER_AUDIENCE "aud" /* Default claim for the audience. */
/* The quota name that OUTCOME_QUOTA_EXCEEDED reports when LIMIT_ISSUERS is reached. */
#define ISSUER_QUOTA "issuers"

struct issuer_row {
    struct slice name;     /* Same syntax as a namespace name. */
    struct slice issuer;   /* The "iss" claim of its tokens. */
    struct slice audience; /* The accepted audiences; see issuer_next_audience(). */
    struct slice subject;  /* Name of the claim that holds the user id. */
    struct slice keys;     /* A JWK set, as the JSON text that was submitted. */
    struct slice rights;   /* Space-separated; see rights.h. */
    struct slice origins;  /* Space-separated web origins that may call the API. */
    uint64_t revision;
    uint64_t created_at_ms;
    struct slice audience_claim; /* If empty, ISSUER_AUDIENCE is used. */
    struct slice keys_url;       /* URL from which nodes refresh the keys; empty if none. */
};

/* Take the first audience off @audiences; false if there is none left. */
bool issuer_next_audience(struct slice *audiences, struct slice *audience);
/* The name of the claim with the audience. */
struct slice issuer_audience_claim(const struct issuer_row *row);

void issuer_row_encode(const struct issuer_row *row, struct buffer *buffer);
MUST_USE enum status issuer_row_decode(struct slice bytes, struct issuer_row *row);

/* Read the issuer @name, or return STATUS_NOT_FOUND. */
MUST_USE enum status view_issuer(struct view *view, struct slice name, struct issuer_row *row);

typedef bool (*issuer_row_cb)(void *data, const struct issuer_row *row);
MUST_USE enum status view_issuers(struct view *view, enum list_order order, struct buffer *position,
                                  issuer_row_cb cb, void *data);
/* Like view_issuers(), but walks all pages in ascending order. */
MUST_USE enum status view_all_issuers(struct view *view, issuer_row_cb cb, void *data);

/* The summary record for all issuers. */
struct issuers_row {
    uint64_t count;
    uint64_t revision; /* Revision of the last change or deletion of any issuer; 0 if none. */
};

void issuers_row_encode(const struct issuers_row *row, struct buffer *buffer);
MUST_USE enum status issuers_row_decode(struct slice bytes, struct issuers_row *row);

/* Read the summary record, which is cheap enough for every request. Cached issuers are still valid
 * as long as its revision is unchanged. */
MUST_USE enum status view_issuers_summary(struct view *view, struct issuers_row *row);
/* Read only that record's revision. */
MUST_USE enum status issuers_revision(struct txn *txn, uint64_t *revision);

#endif

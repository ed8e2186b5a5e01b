/* Issuers: whose JSON Web Tokens let users in, and what these users may do.
 *
 * Nobody gets in by one until an admin has made an entry here. No two entries have the same
 * issuer and the same audience in the same claim. */
#ifndef HOLDFAST_STORAGE_ISSUER_H
#define HOLDFAST_STORAGE_ISSUER_H

#include "storage/state/execution.h"
#include "storage/state/view.h"

#define ISSUER_SUBJECT  "sub"     /* The claim with the user's id, unless another was set. */
#define ISSUER_AUDIENCE "aud"     /* The claim with the audience, unless another was set. */
#define ISSUER_QUOTA    "issuers" /* What OUTCOME_QUOTA_EXCEEDED calls LIMIT_ISSUERS. */

struct issuer_row {
    struct slice name;     /* As a namespace's. */
    struct slice issuer;   /* What its tokens say in "iss". */
    struct slice audience; /* They must be for one of these; see issuer_next_audience(). */
    struct slice subject;  /* The claim with the user's id. */
    struct slice keys;     /* A JWK set, as JSON, as given. */
    struct slice rights;   /* With blanks between them; see rights.h. */
    struct slice origins;  /* With blanks between them: web pages that may call the API. */
    uint64_t revision;
    uint64_t created_at_ms;
    struct slice audience_claim; /* Empty: ISSUER_AUDIENCE. */
    struct slice keys_url;       /* From which the nodes refresh the keys; empty: they do not. */
};

/* Take the first audience off @audiences; false if there is none left. */
bool issuer_next_audience(struct slice *audiences, struct slice *audience);
/* The name of the claim with the audience. */
struct slice issuer_audience_claim(const struct issuer_row *row);

void issuer_row_encode(const struct issuer_row *row, struct buffer *buffer);
MUST_USE enum status issuer_row_decode(struct slice bytes, struct issuer_row *row);

/* STATUS_NOT_FOUND. */
MUST_USE enum status view_issuer(struct view *view, struct slice name, struct issuer_row *row);

typedef bool (*issuer_row_cb)(void *data, const struct issuer_row *row);
MUST_USE enum status view_issuers(struct view *view, enum list_order order, struct buffer *position,
                                  issuer_row_cb cb, void *data);
/* All pages of that list. */
MUST_USE enum status view_all_issuers(struct view *view, issuer_row_cb cb, void *data);

/* What is known of all of them together. */
struct issuers_row {
    uint64_t count;
    uint64_t revision; /* Of the last change of any, also of a deletion; 0: there never was one. */
};

void issuers_row_encode(const struct issuers_row *row, struct buffer *buffer);
MUST_USE enum status issuers_row_decode(struct slice bytes, struct issuers_row *row);

/* One small record, so it can be read for each request: what somebody remembers of the issuers is
 * still right if the revision is the same. */
MUST_USE enum status view_issuers_summary(struct view *view, struct issuers_row *row);

#endif

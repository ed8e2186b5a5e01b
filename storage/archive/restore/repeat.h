/* Builds the first log entries of a restored cluster, which repeat the erasures and revocations
 * that came after the restored point (later.h).
 *
 * They go into the log and not into the state, so that the new cluster's archive can begin with the
 * old cluster's state (parent.h). Their commands are built anew: with a credential, a condition or
 * an idempotency key of the old cluster, they would not be executed. Not thread-safe. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_REPEAT_H
#define HOLDFAST_STORAGE_ARCHIVE_REPEAT_H

#include "storage/archive/restore/later.h"

/* Initialize by zeroing, and release with repeat_close(). */
struct repeat {
    bool with_erased;  /* Input: leave out the erasures. */
    bool with_revoked; /* Input: leave out tokens and issuers. */

    uint64_t n_revocations; /* Affected tokens and issuers. */
    uint64_t n_erasures;
    /* An indented line for each token, issuer and namespace. It has no user ids. */
    struct buffer description;

    /* The encoded entries, none larger than LIMIT_ENTRY_BYTES. Set by repeat_seal(). */
    struct buffer *entries;
    size_t n_entries;

    /* Private. Until repeat_seal(), each of the entries is only a bundle. */
    uint32_t n_commands; /* In the last bundle. */
    unsigned feature_level;
    uint64_t time_ms;   /* Of the restored state. */
    uint64_t erased_ms; /* Time of the last erasure, or 0. */
    size_t n_revoking;  /* Entries before the first one with erasures; 0 if there is none. */
};

/* Work out what @later takes from its restored state. Fails if the state cannot be read. */
MUST_USE enum status repeat_plan(struct repeat *repeat, const struct later *later,
                                 struct error *error);
/* Make the entries, for a log that begins after @index in @term. Revocations have the state's time.
 * Erasures have the time of the last of them, but not one after @wall_ms, this machine's time. */
void repeat_seal(struct repeat *repeat, uint64_t index, uint64_t term, uint64_t wall_ms);
void repeat_close(struct repeat *repeat);

#endif

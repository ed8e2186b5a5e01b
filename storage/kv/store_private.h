/* What the files of the store share. Private to this folder. */
#ifndef HOLDFAST_STORAGE_STORE_PRIVATE_H
#define HOLDFAST_STORAGE_STORE_PRIVATE_H

#include <pthread.h>
#include <stdatomic.h>

#include <lmdb.h>

#include "base/core/limits.h"
#include "storage/kv/memtable.h"
#include "storage/kv/page_calls.h"
#include "storage/kv/prefetch.h"
#include "storage/kv/read_ahead.h"
#include "storage/kv/row_format.h"
#include "storage/kv/scrub/scrub.h"
#include "storage/kv/store.h"

/* What one commit looks like. The memtables are looked into before LMDB, the younger one first. */
struct layers {
    struct memtable *active;
    struct memtable *frozen; /* NULL: nothing is being flushed. */
    uint64_t sequence;       /* Of the commit. */
    struct state state;
    int64_t record_balance; /* See store_record_balance(). */
    size_t flushed_txnid; /* LMDB's transaction that holds all that is in neither memtable. */
};

/* What the writer has read or written last of a kind of keys, which have the same first byte: most
 * records are read before they are written, and again by the next command. */
#define KINDS 32u /* More share places. */
struct recent {
    uint64_t sequence; /* Of the transaction for which it holds. */
    uint8_t key[LIMIT_STATE_KEY_BYTES];
    size_t key_size; /* 0: nothing. */
    enum status status;
    struct slice payload;
};

/* Where queues begin (front.c). */
#define FRONTS 16u
struct front {
    uint8_t prefix[LIMIT_STATE_KEY_BYTES];
    size_t prefix_size;
    uint8_t low[LIMIT_STATE_KEY_BYTES]; /* No record with the prefix lies below. */
    size_t low_size;                    /* 0: there is none at all. */
};
struct fronts {
    unsigned n;
    unsigned next;
    struct front list[FRONTS];
};

/* LMDB's cursors for single searches (lookup.c): one for the tree "local", and the others for
 * series of keys in the tree "state". */
#define LOOKUPS 64U
struct lookups {
    MDB_cursor *cursors[LOOKUPS]; /* NULL before the first use. */
    uint64_t current;             /* A bit for each cursor that belongs to the present snapshot. */
};

struct txn {
    struct store *store;
    MDB_txn *mdb; /* Read-only, reset between uses; NULL before the first. */
    struct lookups lookups;
    struct layers layers;
    bool is_write;
    bool is_active;
    struct prefetch prefetch;

    /* The writer's. */
    struct state marked; /* As it was at txn_mark(). */
    int64_t marked_balance;
    bool is_marked;
    struct memtable_step *steps; /* What was written, to take it back. */
    size_t n_steps;
    size_t steps_capacity;
    size_t n_marked; /* Steps before txn_mark(). */
    struct recent recent[KINDS];
    struct fronts fronts; /* Kept from one transaction to the next. */
};

/* How far a scrub is (scrub.c). The flushing thread's. */
struct scrub {
    MDB_txn *mdb; /* Read-only, reset between steps. */
    bool is_running;
    bool is_unsaved; /* A step was taken since the last flush. */
    uint8_t position[LIMIT_STATE_KEY_BYTES]; /* The key that was read last. */
    size_t position_size;
    uint64_t sum[2]; /* Over the file's records up to there. */
    struct scrub_progress progress;
    struct prefetch prefetch;
};

/* The last store_sample_pages() of the active memtable. The writer's. */
struct page_sample {
    size_t keys;   /* That the memtable had; 0: there was no sample. */
    size_t n_last; /* Sampled keys that were the last on their leaf. */
};

struct store {
    struct store_options options;
    char *directory;
    int lock;
    MDB_env *env;
    MDB_dbi records;
    MDB_dbi local;
    struct txn writer;
    struct page_sample sample;
    struct scrub scrub;
    atomic_bool damaged;
    size_t page_bytes; /* Of LMDB's pages: those of the kernel that created the file. */
    MDB_txn *holder;   /* Of store_hold_pages(); or NULL. */
    struct read_ahead read_ahead; /* Only the flushing thread changes it. */

    pthread_mutex_t mutex; /* Guards what follows; held for a few instructions. */
    struct layers layers;  /* Of the last commit. */
    struct state frozen_state;
    bool has_unflushed;  /* Something was committed since the last freeze. */
    size_t active_bytes; /* Of the memtables, as of the last commit. */
    size_t frozen_bytes;
};

/* In a memtable, the keys of "local" have this byte in front; those of "state" never begin so. */
#define LOCAL_MARK  0u
#define LOCAL_STATE "state" /* The key of the saved struct state. */

/* The environment and its lock, without trees: for who makes them otherwise (bulk.c). */
enum status store_open_bare(const struct store_options *options, struct store **store,
                            struct error *error);
void store_close_bare(struct store *store);

/* What holds between any two commits, freezes and flushes. With the mutex. */
void store_check_invariants(const struct store *store);

/* The size of the file up to the last committed page. */
uint64_t store_file_bytes(const struct store *store);

/* The file may have outgrown memory. */
void store_adjust_read_ahead(struct store *store);

/* store_drop_cache() for the offsets from @from to before @end, which are multiples of a page. */
void store_drop_range(const struct store *store, size_t from, size_t end);

/* store_drop_range() for the pages that transaction @txnid has freed. The flushing thread. Gives
 * LMDB's result. */
int free_pages_drop(struct store *store, size_t txnid);

/* Make the names of the environment's files durable. */
enum status store_sync_directory(struct store *store, struct error *error);

/* Tell on_damage(), if nothing was told before. */
void store_note_damage(struct store *store, const char *what);

/* The status of LMDB's @rv; damage is told before it returns. */
enum status store_status(struct store *store, int rv);

/* The same, with the sentence "could not @what "directory": ...". */
enum status store_fail(struct store *store, int rv, const char *what, struct error *error);

/* Check what was found under @key. */
enum status store_open_record(struct store *store, struct slice key, struct slice bytes,
                              struct slice *payload);

/* Write @row under @name in the tree "local". Gives LMDB's result. */
int store_save_row(struct store *store, MDB_txn *mdb, const char *name,
                   const struct row_format *format, const void *row);

/* Write @state as the saved one, in LMDB's write transaction @mdb. Gives LMDB's result. */
int store_save_state(struct store *store, MDB_txn *mdb, const struct state *state);
/* Read it, in the read transaction @mdb. */
enum status store_load_state(struct store *store, MDB_txn *mdb, struct state *state,
                             struct error *error);

/* Find the sealed record @wanted in LMDB. STATUS_NOT_FOUND only if the records around its place are
 * intact; else STATUS_CORRUPT, after damage was told. */
enum status lookup_get(struct txn *txn, MDB_dbi tree, struct slice wanted, struct slice *bytes);
/* Lend one of @txn's cursors for a search for @key, until the next call. Gives LMDB's result. */
int lookup_cursor(struct txn *txn, MDB_dbi tree, struct slice key, MDB_cursor **cursor);
/* MDB_SET_RANGE, checked likewise. Gives LMDB's result; MDB_CORRUPTED after damage was told. */
int lookup_seek(struct store *store, MDB_cursor *cursor, struct slice wanted, MDB_val *key,
                MDB_val *value);
/* Check a record whose key decided that a search or a walk ends. STATUS_CORRUPT, as above. */
enum status lookup_check_neighbor(struct store *store, struct slice key, struct slice bytes);
/* Before the transaction is freed. */
void lookup_close(struct txn *txn);

/* LMDB refused to open the file in @directory with @rv. Did another version of LMDB write it? */
bool file_format_is_foreign(const char *directory, int rv);

/* A record was put under @key. */
void front_note_put(struct fronts *fronts, struct slice key);
/* Records that were taken may be there again. */
void front_forget(struct fronts *fronts);

/* Take a place among LMDB's readers, so that a scrub always has one, and resume a saved scrub. */
MUST_USE enum status scrub_open(struct store *store, struct error *error);
/* Save the scrub if it has advanced since the last flush. No transaction may be open. */
void scrub_close(struct store *store);

/* Save the scrub in the write transaction @mdb, whose records are those of @state. Gives LMDB's
 * result. */
int scrub_save(struct store *store, MDB_txn *mdb, const struct state *state);

/* A flush is about to put @bytes (without data: nothing) under @key, to which it moves @cursor.
 * Gives LMDB's result; MDB_CORRUPTED after damage was told. */
int scrub_replaced(struct store *store, MDB_cursor *cursor, struct slice key, struct slice bytes);

static inline MDB_val val_of(struct slice bytes)
{
    return (MDB_val){.mv_size = bytes.size, .mv_data = (void *)(uintptr_t)bytes.data};
}

static inline struct slice slice_of_val(MDB_val val)
{
    return slice_of(val.mv_data, val.mv_size);
}

#endif

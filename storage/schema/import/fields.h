/* The fields of the import operations; see storage/schema/operation.h. */
#ifndef HOLDFAST_STORAGE_IMPORT_FIELDS_H
#define HOLDFAST_STORAGE_IMPORT_FIELDS_H

#include "base/core/slice.h"
#include "storage/schema/quota.h"

/* Stored: never change or reuse a number. */
enum import_mode {
    IMPORT_CREATE = 0,  /* Create a namespace, which must not exist yet. */
    IMPORT_REPLACE = 1, /* Create a namespace, after deleting any existing one. */
    IMPORT_MERGE = 2,   /* Import sessions and items into an existing namespace. */
    IMPORT_MODES
};

/* Fields of IMPORT_BEGIN. The target namespace is @name; the command itself names none. */
struct import_begin_operation {
    struct slice name;
    enum import_mode mode;
    bool is_paused; /* Import agents and schedules as paused. */
    /* Import even if that may restore the data of users who were erased after the export. */
    bool with_erased;
    /* The file's header has no cluster id, or that of another cluster. A create or replace
     * import then raises this cluster's revision with execution_jump(), so that ETags cannot
     * repeat. */
    bool is_foreign;
    /* The remaining fields come from the file's header, and are zero or empty if it omits them. */
    bool is_read_only;
    uint64_t revision;
    uint64_t time_ms;
    struct slice metadata;
    uint64_t quotas[QUOTAS];
};

/* Fields of IMPORT_PUT, IMPORT_END and IMPORT_DISCARD. The command names the target namespace. */
struct import_operation {
    uint64_t id;
    /* Only IMPORT_PUT uses the remaining fields. */
    uint64_t batch;       /* Batch number, starting at 1. */
    struct slice records; /* Up to LIMIT_IMPORT_RECORDS outputs of import_record_encode(). */
};

#endif

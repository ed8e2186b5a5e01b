/* The fields of the operations of an import: see storage/schema/operation.h. */
#ifndef HOLDFAST_STORAGE_IMPORT_FIELDS_H
#define HOLDFAST_STORAGE_IMPORT_FIELDS_H

#include "base/core/slice.h"
#include "storage/schema/quota.h"

/* Stored: never change or reuse a number. */
enum import_mode {
    IMPORT_CREATE = 0,  /* A namespace that does not exist. */
    IMPORT_REPLACE = 1, /* The same, but one that exists is deleted first. */
    IMPORT_MERGE = 2,   /* Sessions and items into an open namespace. */
    IMPORT_MODES
};

/* IMPORT_BEGIN. The command names no namespace. */
struct import_begin_operation {
    struct slice name;
    enum import_mode mode;
    bool is_paused;   /* Agents and schedules arrive paused. */
    bool with_erased; /* Accept that users who were erased since the file's time come back. */
    bool is_foreign;  /* The file does not have this cluster's id, so the revision jumps. */
    /* From the file's header; zero or empty: not given. */
    bool is_read_only;
    uint64_t revision;
    uint64_t time_ms;
    struct slice metadata;
    uint64_t quotas[QUOTAS];
};

/* IMPORT_PUT, IMPORT_END and IMPORT_DISCARD, in the namespace of the import. */
struct import_operation {
    uint64_t id;
    /* Only with PUT: */
    uint64_t batch;       /* From 1. */
    struct slice records; /* Up to LIMIT_IMPORT_RECORDS, each by import_record_encode(). */
};

#endif

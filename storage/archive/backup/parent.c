#include "storage/archive/backup/parent.h"

#include <unistd.h>

#include "base/core/wire.h"
#include "storage/archive/backup/full.h"

#define LOCAL_PARENT "parent"

void parent_encode(const struct parent *parent, struct buffer *bytes)
{
    wire_put_bytes(bytes, slice_of_string(parent->cluster_id));
    wire_put_bytes(bytes, slice_of_string(parent->old_base));
    wire_put_u64(bytes, parent->old_index);
    wire_put_u64(bytes, parent->old_hash[0]);
    wire_put_u64(bytes, parent->old_hash[1]);
    wire_put_u64(bytes, parent->time_ms);
    wire_put_u64(bytes, parent->index);
    wire_put_u64(bytes, parent->term);
    wire_put_u64(bytes, parent->revision);
}

bool parent_decode(struct slice bytes, struct parent *parent)
{
    struct wire_reader reader = wire_reader_of(bytes);
    const struct slice cluster_id = wire_get_bytes(&reader);
    const struct slice old_base = wire_get_bytes(&reader);

    *parent = (struct parent){.old_index = wire_get_u64(&reader)};
    parent->old_hash[0] = wire_get_u64(&reader);
    parent->old_hash[1] = wire_get_u64(&reader);
    parent->time_ms = wire_get_u64(&reader);
    parent->index = wire_get_u64(&reader);
    parent->term = wire_get_u64(&reader);
    parent->revision = wire_get_u64(&reader);
    if (wire_done(&reader) != STATUS_OK || cluster_id.size != NAMES_CLUSTER_BYTES ||
        old_base.size >= sizeof parent->old_base || parent->index <= parent->old_index) {
        return false;
    }
    memcpy(parent->cluster_id, cluster_id.data, cluster_id.size);
    if (old_base.size > 0) {
        memcpy(parent->old_base, old_base.data, old_base.size);
    }
    return true;
}

/* --- The unreplicated record in the state --- */

enum status parent_remember(struct store *store, const struct parent *parent, struct error *error)
{
    struct buffer bytes = BUFFER_EMPTY;
    struct txn *txn;
    const enum status status = txn_begin_write(store, &txn, error);

    if (status == STATUS_OK) {
        parent_encode(parent, &bytes);
        txn_put_local(txn, slice_of_string(LOCAL_PARENT), buffer_slice(&bytes));
        txn_commit(txn);
        buffer_close(&bytes);
    }
    return status;
}

enum status parent_recall(struct store *store, const char *cluster_id, struct parent *parent,
                          struct error *error)
{
    struct txn *txn = NULL;
    struct slice payload;
    enum status status = txn_begin_read(store, &txn, error);

    if (status != STATUS_OK) {
        return status;
    }
    status = txn_get_local(txn, slice_of_string(LOCAL_PARENT), &payload);
    if (status == STATUS_OK &&
        (!parent_decode(payload, parent) || strcmp(parent->cluster_id, cluster_id) != 0)) {
        status = STATUS_NOT_FOUND;
    }
    txn_end_read(txn);
    txn_reader_close(txn);
    return status == STATUS_OK ? STATUS_OK
                               : error_set(error, status, "could not read the state's origin: %s",
                                           status_text(status));
}

/* --- The object PARENT in a repository --- */

enum status parent_create(struct repository *repository, const char *base,
                          const struct parent *parent, const char *work_directory,
                          struct error *error)
{
    char name[NAMES_BYTES];
    struct object_head head = {.kind = OBJECT_PARENT, .codec = OBJECT_PLAIN, .name = name};
    struct repository_content content;
    struct buffer facts = BUFFER_EMPTY;
    struct object_writer *writer = NULL;
    int fd;
    enum status status = full_work_file(work_directory, &fd, error);

    if (status != STATUS_OK) {
        return status;
    }
    names_parent(base, name);
    parent_encode(parent, &facts);
    head.facts = buffer_slice(&facts);
    status = object_writer_open(&head, NULL, fd, &writer, error);
    if (status == STATUS_OK) {
        status = object_writer_finish(writer, &content, error);
        object_writer_close(writer);
    }
    if (status == STATUS_OK) {
        status = repository_create(repository, name, &content, error);
    }
    buffer_close(&facts);
    (void)close(fd); /* An unnamed temporary file, so errors do not matter. */
    return status;
}

struct reading {
    const char *name;
    struct parent *parent;
};

static enum status on_facts(void *data, struct slice facts, struct error *error)
{
    const struct reading *reading = data;
    struct parent *parent = reading->parent;

    if (!parent_decode(facts, parent) || parent->old_index == 0 ||
        strlen(parent->old_base) <= NAMES_CLUSTER_BYTES ||
        strncmp(parent->cluster_id, reading->name, NAMES_CLUSTER_BYTES) != 0) {
        return error_set(error, STATUS_CORRUPT, "\"%s\" is damaged: it has invalid values",
                         reading->name);
    }
    return STATUS_OK;
}

enum status parent_read(struct repository *repository, const char *base, struct parent *parent,
                        struct error *error)
{
    char name[NAMES_BYTES];
    struct reading reading = {.name = name, .parent = parent};
    const struct object_reading object = {.repository = repository,
                                          .name = name,
                                          .kind = OBJECT_PARENT,
                                          .on_facts = on_facts,
                                          .data = &reading};

    names_parent(base, name);
    return object_read(&object, error);
}

#include "raft/seam/messages.h"

#include "base/core/check.h"
#include "base/core/limits.h"
#include "base/core/wire.h"

/* Entries are added to a frame until it reaches this size, which the last one may exceed. */
#define FULL_BYTES (2u << 20)

/* The encoded size of an entry, excluding its data. */
#define ENTRY_BYTES 13u

/* Buffer size for a member's address in a libraft configuration, which is its id in hex. */
#define ADDRESS_BYTES 32u

_Static_assert(FULL_BYTES + LIMIT_COMMAND_BYTES + (64u << 10) < LIMIT_FRAME_BYTES,
               "any entry fits behind a frame that is not full");

static void put_flag(struct buffer *bytes, bool flag)
{
    wire_put_u8(bytes, flag);
}

static bool get_flag(struct wire_reader *reader)
{
    uint8_t flag = wire_get_u8(reader);

    reader->failed = reader->failed || flag > 1;
    return flag == 1;
}

/* --- Votes --- */

static void put_vote(struct buffer *bytes, const struct raft_request_vote *vote)
{
    wire_put_u8(bytes, vote->version);
    wire_put_u64(bytes, vote->term);
    wire_put_u64(bytes, vote->candidate_id);
    wire_put_u64(bytes, vote->last_log_index);
    wire_put_u64(bytes, vote->last_log_term);
    put_flag(bytes, vote->disrupt_leader);
    put_flag(bytes, vote->pre_vote);
}

static void get_vote(struct wire_reader *reader, struct raft_request_vote *vote)
{
    vote->version = wire_get_u8(reader);
    vote->term = wire_get_u64(reader);
    vote->candidate_id = wire_get_u64(reader);
    vote->last_log_index = wire_get_u64(reader);
    vote->last_log_term = wire_get_u64(reader);
    vote->disrupt_leader = get_flag(reader);
    vote->pre_vote = get_flag(reader);
}

static void put_vote_result(struct buffer *bytes, const struct raft_request_vote_result *result)
{
    wire_put_u8(bytes, result->version);
    wire_put_u64(bytes, result->term);
    put_flag(bytes, result->vote_granted);
    put_flag(bytes, result->pre_vote);
    wire_put_u16(bytes, result->features);
    wire_put_u16(bytes, result->capacity);
}

static void get_vote_result(struct wire_reader *reader, struct raft_request_vote_result *result)
{
    result->version = wire_get_u8(reader);
    result->term = wire_get_u64(reader);
    result->vote_granted = get_flag(reader);
    result->pre_vote = get_flag(reader);
    result->features = wire_get_u16(reader);
    result->capacity = wire_get_u16(reader);
}

/* --- Entries --- */

static unsigned put_entries(struct buffer *bytes, const struct raft_append_entries *append,
                            unsigned first)
{
    size_t start = bytes->size;
    size_t count = bytes->size;
    unsigned i = first;

    wire_put_u32(bytes, 0);
    while (i < append->n_entries && bytes->size - start < FULL_BYTES) {
        const struct raft_entry *entry = &append->entries[i++];

        wire_put_u64(bytes, entry->term);
        wire_put_u8(bytes, (uint8_t)entry->type);
        wire_put_bytes(bytes, slice_of(entry->buf.base, entry->buf.len));
    }
    wire_set_u32(bytes, count, i - first);
    return i;
}

/* If the entries are split across frames, each frame is a complete AppendEntries whose previous
 * index and term name the last entry of the frame before. */
static bool put_append(struct buffer *bytes, const struct raft_append_entries *append,
                       unsigned *entry)
{
    unsigned first = *entry;

    wire_put_u8(bytes, append->version);
    wire_put_u64(bytes, append->term);
    wire_put_u64(bytes, append->prev_log_index + first);
    wire_put_u64(bytes, first == 0 ? append->prev_log_term : append->entries[first - 1].term);
    wire_put_u64(bytes, append->leader_commit);
    *entry = put_entries(bytes, append, first);
    return *entry == append->n_entries;
}

/* Return the total data size of @n entries, each padded to 8 bytes, or 0 if they are malformed. */
static size_t measure_entries(struct wire_reader reader, unsigned n)
{
    size_t size = 0;

    for (unsigned i = 0; i < n; i++) {
        uint8_t type;

        (void)wire_get_u64(&reader); /* Skip the term. */
        type = wire_get_u8(&reader);
        if (type != RAFT_COMMAND && type != RAFT_BARRIER && type != RAFT_CHANGE) {
            return 0;
        }
        size += (wire_get_bytes(&reader).size + 7) / 8 * 8;
    }
    return reader.failed ? 0 : size;
}

static void get_entries(struct wire_reader *reader, struct raft_append_entries *append)
{
    unsigned n = wire_get_u32(reader);
    size_t size = n > reader->rest.size / ENTRY_BYTES ? 0 : measure_entries(*reader, n);
    uint8_t *batch;

    if (n == 0) {
        return;
    }
    if (size == 0) {
        reader->failed = true;
        return;
    }
    batch = raft_malloc(size);
    append->entries = raft_calloc(n, sizeof *append->entries);
    CHECK(batch != NULL && append->entries != NULL); /* Allocation cannot fail (allocator.h). */
    append->n_entries = n;
    for (unsigned i = 0; i < n; i++) {
        struct raft_entry *entry = &append->entries[i];
        struct slice data;

        entry->term = wire_get_u64(reader);
        // NOLINTNEXTLINE(*.EnumCastOutOfRange): measure_entries() has checked the type.
        entry->type = wire_get_u8(reader);
        data = wire_get_bytes(reader);
        entry->batch = append->entries[0].batch == NULL ? batch : append->entries[0].batch;
        entry->buf = (struct raft_buffer){.base = batch, .len = data.size};
        if (data.size > 0) {
            memcpy(batch, data.data, data.size);
        }
        batch += (data.size + 7) / 8 * 8;
    }
}

static void get_append(struct wire_reader *reader, struct raft_append_entries *append)
{
    append->version = wire_get_u8(reader);
    append->term = wire_get_u64(reader);
    append->prev_log_index = wire_get_u64(reader);
    append->prev_log_term = wire_get_u64(reader);
    append->leader_commit = wire_get_u64(reader);
    get_entries(reader, append);
}

static void put_append_result(struct buffer *bytes, const struct raft_append_entries_result *result)
{
    wire_put_u8(bytes, result->version);
    wire_put_u64(bytes, result->term);
    wire_put_u64(bytes, result->rejected);
    wire_put_u64(bytes, result->last_log_index);
    wire_put_u16(bytes, result->features);
    wire_put_u16(bytes, result->capacity);
}

static void get_append_result(struct wire_reader *reader, struct raft_append_entries_result *result)
{
    result->version = wire_get_u8(reader);
    result->term = wire_get_u64(reader);
    result->rejected = wire_get_u64(reader);
    result->last_log_index = wire_get_u64(reader);
    result->features = wire_get_u16(reader);
    result->capacity = wire_get_u16(reader);
}

/* --- InstallSnapshot (log checkpoints) --- */

static void put_install(struct buffer *bytes, const struct raft_install_snapshot *install)
{
    wire_put_u8(bytes, install->version);
    wire_put_u64(bytes, install->term);
    wire_put_u64(bytes, install->last_index);
    wire_put_u64(bytes, install->last_term);
    wire_put_u64(bytes, install->conf_index);
    CHECK(install->conf.n <= LIMIT_MEMBERS);
    wire_put_u8(bytes, (uint8_t)install->conf.n);
    for (unsigned i = 0; i < install->conf.n; i++) {
        const struct raft_server *server = &install->conf.servers[i];

        wire_put_u64(bytes, server->id);
        wire_put_u8(bytes, (uint8_t)server->role);
        wire_put_bytes(bytes, slice_of_string(server->address));
    }
    wire_put_bytes(bytes, slice_of(install->data.base, install->data.len));
}

static void get_server(struct wire_reader *reader, struct raft_configuration *configuration)
{
    uint64_t id = wire_get_u64(reader);
    int role = wire_get_u8(reader);
    struct slice text = wire_get_bytes(reader);
    char address[ADDRESS_BYTES];

    if (reader->failed || text.size >= sizeof address ||
        (text.size > 0 && memchr(text.data, 0, text.size) != NULL)) {
        reader->failed = true;
        return;
    }
    memcpy(address, text.data, text.size);
    address[text.size] = '\0';
    /* libraft rejects a duplicate id or address, and an invalid role. */
    reader->failed = raft_configuration_add(configuration, id, address, role) != 0;
}

static void get_install(struct wire_reader *reader, struct raft_install_snapshot *install)
{
    struct slice data;
    unsigned n;

    install->version = wire_get_u8(reader);
    install->term = wire_get_u64(reader);
    install->last_index = wire_get_u64(reader);
    install->last_term = wire_get_u64(reader);
    install->conf_index = wire_get_u64(reader);
    n = wire_get_u8(reader);
    raft_configuration_init(&install->conf);
    reader->failed = reader->failed || n > LIMIT_MEMBERS;
    for (unsigned i = 0; i < n && !reader->failed; i++) {
        get_server(reader, &install->conf);
    }
    data = wire_get_bytes(reader);
    if (reader->failed || data.size == 0) { /* A log checkpoint's data is never empty. */
        reader->failed = true;
        return;
    }
    install->data.base = raft_malloc(data.size);
    CHECK(install->data.base != NULL); /* Allocation cannot fail (allocator.h). */
    install->data.len = data.size;
    memcpy(install->data.base, data.data, data.size);
}

/* --- TimeoutNow, and dispatch by message type --- */

static void put_timeout(struct buffer *bytes, const struct raft_timeout_now *timeout)
{
    wire_put_u8(bytes, timeout->version);
    wire_put_u64(bytes, timeout->term);
    wire_put_u64(bytes, timeout->last_log_index);
    wire_put_u64(bytes, timeout->last_log_term);
}

static void get_timeout(struct wire_reader *reader, struct raft_timeout_now *timeout)
{
    timeout->version = wire_get_u8(reader);
    timeout->term = wire_get_u64(reader);
    timeout->last_log_index = wire_get_u64(reader);
    timeout->last_log_term = wire_get_u64(reader);
}

bool message_encode(const struct raft_message *message, unsigned *entry, struct buffer *bytes)
{
    /* The enum values are stable enough to send: libraft's own wire format uses them too. */
    wire_put_u8(bytes, (uint8_t)message->type);
    switch (message->type) {
    case RAFT_APPEND_ENTRIES:
        return put_append(bytes, &message->append_entries, entry);
    case RAFT_APPEND_ENTRIES_RESULT:
        put_append_result(bytes, &message->append_entries_result);
        return true;
    case RAFT_REQUEST_VOTE:
        put_vote(bytes, &message->request_vote);
        return true;
    case RAFT_REQUEST_VOTE_RESULT:
        put_vote_result(bytes, &message->request_vote_result);
        return true;
    case RAFT_INSTALL_SNAPSHOT:
        put_install(bytes, &message->install_snapshot);
        return true;
    case RAFT_TIMEOUT_NOW:
        put_timeout(bytes, &message->timeout_now);
        return true;
    }
    CHECK(message->type == RAFT_TIMEOUT_NOW); /* The switch covers all message types. */
    return true;
}

enum status message_decode(struct slice bytes, struct raft_message *message)
{
    struct wire_reader reader = wire_reader_of(bytes);
    // NOLINTNEXTLINE(*.EnumCastOutOfRange): the switch rejects an unknown type.
    struct raft_message read = {.type = wire_get_u8(&reader)};

    switch (read.type) {
    case RAFT_APPEND_ENTRIES:
        get_append(&reader, &read.append_entries);
        break;
    case RAFT_APPEND_ENTRIES_RESULT:
        get_append_result(&reader, &read.append_entries_result);
        break;
    case RAFT_REQUEST_VOTE:
        get_vote(&reader, &read.request_vote);
        break;
    case RAFT_REQUEST_VOTE_RESULT:
        get_vote_result(&reader, &read.request_vote_result);
        break;
    case RAFT_INSTALL_SNAPSHOT:
        get_install(&reader, &read.install_snapshot);
        break;
    case RAFT_TIMEOUT_NOW:
        get_timeout(&reader, &read.timeout_now);
        break;
    default:
        return STATUS_CORRUPT;
    }
    if (wire_done(&reader) != STATUS_OK) {
        message_close(&read);
        return STATUS_CORRUPT;
    }
    *message = read;
    return STATUS_OK;
}

void message_close(struct raft_message *message)
{
    struct raft_append_entries *append = &message->append_entries;

    if (message->type == RAFT_APPEND_ENTRIES && append->n_entries > 0) {
        raft_free(append->entries[0].batch);
        raft_free(append->entries);
    } else if (message->type == RAFT_INSTALL_SNAPSHOT) {
        raft_configuration_close(&message->install_snapshot.conf);
        raft_free(message->install_snapshot.data.base);
    }
}

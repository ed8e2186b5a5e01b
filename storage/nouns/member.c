/* The member table: who belongs to the cluster, where each one is reached, and what is wanted of
 * it.
 *
 * Real addresses live here, so that they can change; agreement knows only ids. The table leads:
 * agreement changes its own configuration, one step at a time, until it is what the table wants
 * (raft/members/membership.h), so a change that was committed goes on under any later leader.
 *
 * A member that was removed leaves its id for good: a row of the other kind, so that what its
 * process still says of itself makes no member of it again. Temporary members come and go
 * without end, so only the last LIMIT_REMOVED_TEMPORARY of them leave such a row. In return, what a
 * temporary member says of itself never creates a row. */
#include "storage/nouns/operations.h"
#include "storage/schema/feature.h"
#include "storage/schema/keys.h"
#include "storage/schema/replacements.h"
#include "storage/state/execution.h"

/* Refuse what is about a member that was removed. */
static enum status check_removed(struct execution *execution, uint64_t id,
                                 struct operation_result *result)
{
    struct key key = key_removed_member(id);
    struct slice payload;
    enum status status = txn_get(execution->txn, key_slice(&key), &payload);

    if (status == STATUS_OK) {
        result->outcome = OUTCOME_NOT_FOUND;
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* STATUS_NOT_FOUND; @row borrows from the transaction until the next write. */
static enum status find_row(struct execution *execution, uint64_t id, struct member_row *row)
{
    struct key key = key_member(id);
    struct slice payload;
    enum status status = txn_get(execution->txn, key_slice(&key), &payload);

    return status == STATUS_OK ? member_row_decode(payload, row) : status;
}

static enum status put_row(struct execution *execution, const struct member_row *row)
{
    struct key key = key_member(row->id);

    buffer_clear(&execution->scratch);
    member_row_encode(row, &execution->scratch);
    return txn_put(execution->txn, key_slice(&key), buffer_slice(&execution->scratch));
}

static struct member_row row_of(const struct member_operation *member)
{
    return (struct member_row){
        .id = member->id,
        .name = member->name,
        .peer_address = member->peer_address,
        .api_address = member->api_address,
        .zone = member->zone,
        .version = member->version,
        .wanted = member->wanted,
        .is_forced = member->is_forced,
    };
}

/* What a node says of itself. What is wanted of it is not its own business. */
enum status execute_member_put(struct execution *execution, const struct operation *operation,
                               struct operation_result *result)
{
    const struct member_operation *member = &operation->member;
    struct member_row row = row_of(member);
    struct member_row old;
    enum status status = check_removed(execution, member->id, result);

    if (status != STATUS_OK || !outcome_is_success(result->outcome)) {
        return status;
    }
    status = find_row(execution, member->id, &old);
    row.wanted = MEMBER_AS_IS;
    row.is_forced = false;
    if (status == STATUS_OK) {
        row.wanted = old.wanted;
        row.is_forced = old.is_forced;
        row.is_drained = old.is_drained && !member->has_restarted;
        row.zone = row.zone.size > 0 ? row.zone : old.zone;
    } else if (status != STATUS_NOT_FOUND) {
        return status;
    } else if (member->wanted == MEMBER_TEMPORARY) {
        result->outcome = OUTCOME_NOT_FOUND;
        return STATUS_OK;
    }
    result->outcome = OUTCOME_OK;
    return put_row(execution, &row);
}

/* Has another member the name, or an address, or are there too many? */
static enum status find_clash(struct execution *execution, const struct member_operation *member,
                              bool *clashes)
{
    struct key prefix = key_prefix(KEY_MEMBER);
    struct cursor *cursor;
    struct slice found;
    struct slice payload;
    unsigned n = 0;
    enum status status = cursor_open(execution->txn, &cursor);

    *clashes = false;
    if (status != STATUS_OK) {
        return status;
    }
    status = cursor_seek(cursor, key_slice(&prefix), &found, &payload);
    while (status == STATUS_OK && slice_starts_with(found, key_slice(&prefix))) {
        struct member_row row;

        status = member_row_decode(payload, &row);
        if (status != STATUS_OK) {
            break;
        }
        *clashes = *clashes || slice_equals(row.name, member->name) ||
                   slice_equals(row.peer_address, member->peer_address) ||
                   slice_equals(row.api_address, member->api_address) || ++n >= LIMIT_MEMBERS;
        status = cursor_next(cursor, &found, &payload);
    }
    cursor_close(cursor);
    return status == STATUS_END || status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

enum status execute_member_add(struct execution *execution, const struct operation *operation,
                               struct operation_result *result)
{
    const struct member_operation *member = &operation->member;
    struct member_row row = row_of(member);
    struct member_row old;
    bool clashes;
    enum status status = check_removed(execution, member->id, result);

    if (status != STATUS_OK || !outcome_is_success(result->outcome)) {
        return status;
    }
    status = find_row(execution, member->id, &old);
    if (status != STATUS_NOT_FOUND) {
        result->outcome = OUTCOME_OK; /* It was added before. */
        return status;
    }
    status = find_clash(execution, member, &clashes);
    if (status != STATUS_OK || clashes) {
        result->outcome = OUTCOME_PRECONDITION_FAILED;
        return status;
    }
    result->outcome = OUTCOME_OK;
    return put_row(execution, &row);
}

enum status execute_member_change(struct execution *execution, const struct operation *operation,
                                  struct operation_result *result)
{
    const struct member_operation *member = &operation->member;
    struct member_row row;
    struct member_row old;
    enum status status = check_removed(execution, member->id, result);

    if (status != STATUS_OK || !outcome_is_success(result->outcome)) {
        return status;
    }
    status = find_row(execution, member->id, &old);
    if (status == STATUS_NOT_FOUND && member->name.size > 0) {
        row = row_of(member); /* One of those that formed the cluster, which was never heard. */
    } else if (status == STATUS_OK) {
        row = old;
    } else {
        result->outcome = OUTCOME_NOT_FOUND;
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    row.wanted = member->wanted;
    row.is_drained = member->is_drained;
    row.is_forced = member->is_forced;
    result->outcome = OUTCOME_OK;
    return put_row(execution, &row);
}

/* The removed temporary members that are remembered. */
struct remembered {
    unsigned n;
    uint64_t last_number;
    uint64_t first_number;
    uint64_t first_id;
};

static void note_removed(const struct removed_member_row *row, struct remembered *remembered)
{
    if (row->temporary_number == 0) {
        return;
    }
    if (remembered->n++ == 0 || row->temporary_number < remembered->first_number) {
        remembered->first_number = row->temporary_number;
        remembered->first_id = row->id;
    }
    if (row->temporary_number > remembered->last_number) {
        remembered->last_number = row->temporary_number;
    }
}

static enum status find_remembered(struct execution *execution, struct remembered *remembered)
{
    struct key prefix = key_prefix(KEY_REMOVED_MEMBER);
    struct cursor *cursor;
    struct slice found;
    struct slice payload;
    enum status status = cursor_open(execution->txn, &cursor);

    if (status != STATUS_OK) {
        return status;
    }
    status = cursor_seek(cursor, key_slice(&prefix), &found, &payload);
    while (status == STATUS_OK && slice_starts_with(found, key_slice(&prefix))) {
        struct removed_member_row row;

        status = removed_member_row_decode(payload, &row);
        if (status != STATUS_OK) {
            break;
        }
        note_removed(&row, remembered);
        status = cursor_next(cursor, &found, &payload);
    }
    cursor_close(cursor);
    return status == STATUS_END || status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* Make room for one more removed temporary member, and give its @number. */
static enum status forget_oldest(struct execution *execution, uint64_t *number)
{
    struct remembered remembered = {.n = 0};
    enum status status = find_remembered(execution, &remembered);
    struct key key = key_removed_member(remembered.first_id);

    *number = remembered.last_number + 1;
    return status == STATUS_OK && remembered.n >= LIMIT_REMOVED_TEMPORARY
               ? txn_delete(execution->txn, key_slice(&key))
               : status;
}

enum status execute_member_remove(struct execution *execution, const struct operation *operation,
                                  struct operation_result *result)
{
    const struct member_operation *member = &operation->member;
    struct key key = key_member(member->id);
    struct key removed_key = key_removed_member(member->id);
    struct removed_member_row removed = {.id = member->id, .is_forced = member->is_forced};
    struct member_row row = {.id = 0};
    enum status status = member->wanted == MEMBER_TEMPORARY
                             ? forget_oldest(execution, &removed.temporary_number)
                             : STATUS_OK;
    bool was_there;

    if (status != STATUS_OK) {
        return status;
    }
    status = find_row(execution, member->id, &row);
    was_there = status == STATUS_OK;
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        return status;
    }
    /* One that has not said its name yet leaves its id all the same. */
    removed.name = was_there ? row.name : member->name;
    removed.peer_address = was_there ? row.peer_address : member->peer_address;
    removed.api_address = was_there ? row.api_address : member->api_address;
    buffer_clear(&execution->scratch);
    removed_member_row_encode(&removed, &execution->scratch);
    result->outcome = OUTCOME_OK;
    status = txn_put(execution->txn, key_slice(&removed_key), buffer_slice(&execution->scratch));
    return status == STATUS_OK && was_there ? txn_delete(execution->txn, key_slice(&key)) : status;
}

/* Follows the repair of a member's state, or the removal of a member that may have been damaged. */
enum status execute_member_damaged(struct execution *execution, const struct operation *operation,
                                   struct operation_result *result)
{
    (void)operation; /* Its id is for those who read the log. */
    result->outcome = OUTCOME_OK;
    return replacements_add(execution->txn);
}

/* The leader raises the level when all members know the new one. */
enum status execute_feature_raise(struct execution *execution, const struct operation *operation,
                                  struct operation_result *result)
{
    unsigned level;
    enum status status = feature_level_read(execution->txn, &level);

    if (status == STATUS_OK && operation->feature_level > level) {
        status = feature_level_write(execution->txn, operation->feature_level);
    }
    result->outcome = OUTCOME_OK; /* Also if it was raised before. */
    return status;
}

/* The record is a sequence of encoded attempt_rows, each written with wire_put_bytes(). */
#include "storage/tasks/attempts.h"

#include "base/core/wire.h"
#include "storage/schema/old_levels.h"

bool attempts_next(struct slice *walk, struct attempt_row *attempt)
{
    struct wire_reader reader = wire_reader_of(*walk);
    struct slice encoded = wire_get_bytes(&reader);

    if (reader.failed || attempt_row_decode(encoded, attempt) != STATUS_OK) {
        return false;
    }
    *walk = reader.rest;
    return true;
}

struct history {
    size_t n;
    struct attempt_row attempts[LIMIT_KEPT_ATTEMPTS + 1];
};

static enum status read_history(struct txn *txn, const struct task_row *row,
                                struct history *history)
{
    struct slice walk;
    enum status status = task_read_text(txn, row, TASK_ATTEMPTS, &walk);

    history->n = 0;
    if (status != STATUS_OK) {
        return status;
    }
    while (history->n < LIMIT_KEPT_ATTEMPTS &&
           attempts_next(&walk, &history->attempts[history->n])) {
        history->n++;
    }
    return walk.size == 0 ? STATUS_OK : STATUS_CORRUPT;
}

enum status attempts_have_error(struct txn *txn, const struct task_row *row, const char *type,
                                bool *has)
{
    struct history history;
    enum status status = read_history(txn, row, &history);

    if (status != STATUS_OK) {
        return status;
    }
    *has = false;
    for (size_t i = 0; i < history.n && !*has; i++) {
        *has = slice_equals_string(history.attempts[i].error_type, type);
    }
    return STATUS_OK;
}

static enum status write_history(struct txn *txn, struct task_row *row,
                                 const struct history *history)
{
    size_t first = history->n > LIMIT_KEPT_ATTEMPTS ? history->n - LIMIT_KEPT_ATTEMPTS : 0;
    struct buffer record = BUFFER_EMPTY;
    struct buffer encoded = BUFFER_EMPTY;
    enum status status;

    for (size_t i = first; i < history->n; i++) {
        buffer_clear(&encoded);
        attempt_row_encode(&history->attempts[i], &encoded);
        wire_put_bytes(&record, buffer_slice(&encoded));
    }
    status = task_write_text(txn, row, TASK_ATTEMPTS, buffer_slice(&record));
    buffer_close(&encoded);
    buffer_close(&record);
    return status;
}

enum status attempts_add(struct execution *execution, struct task_row *row, struct slice error_type,
                         struct slice error_message)
{
    struct history history;
    enum status status;

    if (execution->feature_level < FEATURE_LEVEL_ATTEMPT_HISTORY) {
        return STATUS_OK;
    }
    status = read_history(execution->txn, row, &history);
    if (status != STATUS_OK) {
        return status;
    }
    history.attempts[history.n++] = (struct attempt_row){
        .attempt = row->attempt,
        .holder = row->holder,
        .started_at_ms = row->holder.size > 0 ? row->started_at_ms : 0,
        .ended_at_ms = execution->now_ms,
        .error_type = error_type,
        .error_message = error_message,
    };
    return write_history(execution->txn, row, &history);
}

enum status attempts_resume(struct execution *execution, struct task_row *row)
{
    const struct attempt_row *last;
    struct history history;
    enum status status = read_history(execution->txn, row, &history);

    if (status != STATUS_OK || history.n == 0) {
        return status;
    }
    last = &history.attempts[history.n - 1];
    if (last->started_at_ms != row->started_at_ms || !slice_equals(last->holder, row->holder)) {
        /* Keep the last entry, which belongs to an earlier attempt. The current attempt has no
         * entry if its worker unregistered. */
        return STATUS_OK;
    }
    history.n--;
    return write_history(execution->txn, row, &history);
}

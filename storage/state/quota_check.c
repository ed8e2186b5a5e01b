#include "storage/state/quota_check.h"

uint64_t quota_room_for_tasks(const struct execution *execution)
{
    uint64_t limit = execution->ns.quotas[QUOTA_TASKS];
    uint64_t tasks = quota_used(QUOTA_TASKS, &execution->counters);

    if (limit == 0) {
        return UINT64_MAX;
    }
    return limit > tasks ? limit - tasks : 0;
}

/* True if @command has an operation that the byte quota can reject. Ending a task can add bytes
 * too, but is exempt. */
static bool adds_bytes(const struct command *command)
{
    for (uint32_t i = 0; i < command->n_operations; i++) {
        if (operation_type(command->operations[i].kind)->adds) {
            return true;
        }
    }
    return false;
}

static bool is_exceeded(enum quota quota, const struct execution *execution,
                        const struct namespace_counters *before)
{
    uint64_t limit = execution->ns.quotas[quota];
    uint64_t now = quota_used(quota, &execution->counters);

    return limit != 0 && now > limit && now > quota_used(quota, before);
}

/* True if the quota on stored responses applies to @command. It applies if command_adds() is
 * true, and to a poll, whose response contains task payloads. A poll that completes tasks is
 * exempt. */
static bool adds_or_reads(const struct command *command)
{
    const struct operation *first = &command->operations[0];

    return command_adds(command) || (first->kind == OPERATION_POLL && first->poll.n_done == 0);
}

bool quota_has_room_for_answer(const struct execution *execution, uint64_t answer_bytes)
{
    uint64_t limit = execution->ns.quotas[QUOTA_ANSWER_BYTES];

    return limit == 0 || answer_bytes == 0 ||
           execution->counters.answer_bytes + answer_bytes <= limit;
}

static void refuse(struct execution *execution, enum quota quota,
                   const struct namespace_counters *before, struct operation_result *result)
{
    buffer_clear(&execution->row);
    buffer_append_format(&execution->row, "%s %llu", quota_name(quota),
                         (unsigned long long)execution->ns.quotas[quota]);
    *result = (struct operation_result){.outcome = OUTCOME_QUOTA_EXCEEDED,
                                        .number = quota_used(quota, before),
                                        .text = buffer_slice(&execution->row)};
}

bool quota_refuses(struct execution *execution, const struct command *command,
                   const struct namespace_counters *before, uint64_t answer_bytes,
                   struct operation_result *result)
{
    if (is_exceeded(QUOTA_TASKS, execution, before)) {
        refuse(execution, QUOTA_TASKS, before, result);
        return true;
    }
    if (is_exceeded(QUOTA_BYTES, execution, before) && adds_bytes(command)) {
        refuse(execution, QUOTA_BYTES, before, result);
        return true;
    }
    if (!quota_has_room_for_answer(execution, answer_bytes) && adds_or_reads(command)) {
        refuse(execution, QUOTA_ANSWER_BYTES, before, result);
        return true;
    }
    return false;
}

#include "storage/schema/operation.h"

#include <xxhash.h>

#include "storage/schema/feature.h"
#include "storage/schema/operation_codec.h"
#include "storage/schema/rights.h"

#define IN_NAMESPACE true
#define OF_CLUSTER   false
#define ADDS         true
#define KEEPS        false

static const struct operation_type types[UINT8_MAX + 1] = {
#define OPERATION_ROW(number, name, level, scope, growth, body, execute)                           \
    [number] = {#name, level, scope, growth, &operation_body_##body},
    OPERATION_LIST(OPERATION_ROW)
#undef OPERATION_ROW
};

const struct operation_type *operation_type(unsigned number)
{
    return number <= UINT8_MAX && types[number].name != NULL ? &types[number] : NULL;
}

static unsigned highest(unsigned a, unsigned b)
{
    return a > b ? a : b;
}

static bool is_list(struct slice audience)
{
    return audience.size > 0 &&
           memchr(audience.data, ISSUER_AUDIENCE_SEPARATOR, audience.size) != NULL;
}

static unsigned issuer_level(const struct issuer_operation *issuer)
{
    unsigned level = FEATURE_LEVEL_FIRST;

    if (issuer->audience_claim.kind != FIELD_ABSENT || is_list(issuer->audience.value)) {
        level = FEATURE_LEVEL_AUDIENCES;
    }
    if (rights_name_read_own(issuer->rights.value)) {
        level = highest(level, FEATURE_LEVEL_READ_OWN);
    }
    if (issuer->keys_url.kind != FIELD_ABSENT) {
        level = highest(level, FEATURE_LEVEL_KEYS_URL);
    }
    return level;
}

void new_event_hash(const struct new_event *event, uint64_t hash[2])
{
    XXH128_hash_t both = {.low64 = event->plain_hash[0], .high64 = event->plain_hash[1]};

    if (event->plain_bytes == 0) {
        XXH64_hash_t type = XXH3_64bits(event->type.data, event->type.size);

        both = XXH3_128bits_withSeed(event->data.data, event->data.size, type);
    }
    hash[0] = both.low64;
    hash[1] = both.high64;
}

static unsigned append_level(const struct append_operation *append)
{
    unsigned level = FEATURE_LEVEL_FIRST;

    for (uint32_t i = 0; i < append->n_events; i++) {
        if (append->events[i].data.size > FEATURE_SMALL_EVENT_BYTES) {
            level = highest(level, FEATURE_LEVEL_LARGE_EVENTS);
        }
        if (append->events[i].plain_bytes > 0) {
            level = highest(level, FEATURE_LEVEL_COMPRESSED_EVENTS);
        }
    }
    return level;
}

static bool uses_children(const struct operation *operation)
{
    if (operation->kind != OPERATION_TASKS_CREATE) {
        return operation->kind == OPERATION_TASK_SUSPEND && operation->task.waits_for_children;
    }
    for (uint32_t i = 0; i < operation->tasks.n_tasks; i++) {
        if (operation->tasks.tasks[i].parent.size > 0) {
            return true;
        }
    }
    return false;
}

static unsigned tasks_level(const struct operation *operation)
{
    const struct operation_body *body = operation_type(operation->kind)->body;

    if (uses_children(operation)) {
        return FEATURE_LEVEL_CHILDREN;
    }
    if (body == &operation_body_agent &&
        (operation->agent.has_max_starts || operation->agent.has_manual)) {
        return FEATURE_LEVEL_START_RATE;
    }
    if (operation->kind == OPERATION_POLL && operation->poll.take > FEATURE_SMALL_POLL_TASKS) {
        return FEATURE_LEVEL_LARGE_POLLS;
    }
    return body == &operation_body_task && operation->task.is_now ? FEATURE_LEVEL_RETRY_NOW
                                                                  : FEATURE_LEVEL_FIRST;
}

unsigned operation_feature_level(const struct operation *operation)
{
    unsigned level = operation_type(operation->kind)->level;

    if (operation->preconditions.has_epoch || operation->preconditions.task_id.size > 0 ||
        operation->preconditions.session_id.size > 0) {
        level = highest(level, PRECONDITIONS_EPOCH_LEVEL);
    }
    if (operation->is_optional) {
        level = highest(level, OPERATION_OPTIONAL_LEVEL);
    }
    if ((operation->kind == OPERATION_NAMESPACE_PUT ||
         operation->kind == OPERATION_NAMESPACE_PATCH) &&
        operation->ns.given_quotas != 0) {
        bool has_answers = (operation->ns.given_quotas & 1u << QUOTA_ANSWER_BYTES) != 0;

        level = highest(level, has_answers ? QUOTA_ANSWERS_LEVEL : QUOTA_LEVEL);
    }
    if (operation->kind == OPERATION_NAMESPACE_PATCH && operation->ns.has_mode) {
        level = highest(level, FEATURE_LEVEL_IMPORTS);
    }
    if (operation->kind == OPERATION_ITEM_PUT &&
        operation->item.value.size > FEATURE_FIRST_ITEM_BYTES) {
        level = highest(level, FEATURE_LARGE_LEVEL);
    }
    if (operation->kind == OPERATION_EVENTS_APPEND) {
        level = highest(level, append_level(&operation->append));
    }
    if (operation->kind == OPERATION_ISSUER_PUT || operation->kind == OPERATION_ISSUER_PATCH) {
        level = highest(level, issuer_level(&operation->issuer));
    }
    if (operation_type(operation->kind)->body == &operation_body_member &&
        operation->member.wanted == MEMBER_TEMPORARY) {
        level = highest(level, FEATURE_LEVEL_TEMPORARY);
    }
    return highest(level, tasks_level(operation));
}

bool operation_is_about_tasks(enum operation_kind kind)
{
    return kind == OPERATION_TASKS_CREATE || operation_type(kind)->body == &operation_body_task ||
           operation_type(kind)->body == &operation_body_step;
}

/* A client that sends random transactions on one chat after another, through any node, and has
 * chat_model.h judge them where they are executed first. A command's caller names its chat. */
#include <stdio.h>
#include <stdlib.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/text/decimal.h"
#include "storage/schema/feature.h"
#include "tests/sim/chat_model.h"
#include "tests/sim/cluster_private.h"

#define PREFIX            "chat-"
#define MAX_CHATS         64U
#define COMMANDS_PER_CHAT 60U
#define MAX_OPERATIONS    3U
#define MOST_WAIT_MS      40U
#define ERASURE_WAIT_MS   500U /* Usually enough for all its steps. */
#define MOST_TTL_MS       300U
#define NAME_BYTES        32U

struct chats {
    struct chat chats[MAX_CHATS];
    unsigned n_sent;
    uint64_t paused_until_ms;
    uint64_t raised_index; /* Of the entry that raised the cluster to the rules' level; or 0. */
};

struct errand {
    struct submission submission;
    struct node *node;
};

/* What one operation borrows from. */
struct texts {
    uint8_t key[LIMIT_ITEM_KEY_BYTES];
    char user[NAME_BYTES];
    char task_id[NAME_BYTES];
    char value;
    struct new_task task;
};

/* --- What must hold --- */

static void maintain(struct chats *chats, const struct chat_entry *entry,
                     const struct operation *operation, struct slice bytes)
{
    const uint32_t budget = operation->maintain.max_records;
    struct operation_result result;
    struct maintained_row row;
    struct result whole;

    CHECK(result_decode(bytes, &whole) == STATUS_OK && result_next(&whole.operations, &result));
    CHECK(maintained_row_decode(result.row, &row) == STATUS_OK);
    /* Expiries come before purges, unless they need more than three quarters of the budget. */
    const bool is_ordered = !row.more && row.records < budget - budget / 4;

    for (unsigned i = 0; i < MAX_CHATS; i++) {
        chat_model_maintain(&chats->chats[i], entry, !row.more, is_ordered);
    }
}

bool chats_executed(struct cluster *cluster, uint64_t index, const struct command *command,
                    struct slice result)
{
    struct chats *chats = cluster->chats;
    const struct operation *operation = &command->operations[0];
    const struct chat_entry entry = {cluster->sim, cluster->last_time_ms,
                                     chats->raised_index != 0 && index > chats->raised_index};
    uint64_t number;

    if (operation->kind == OPERATION_FEATURE_RAISE && chats->raised_index == 0 &&
        operation->feature_level >= FEATURE_LEVEL_SESSION_ITEMS) {
        chats->raised_index = index;
    } else if (operation->kind == OPERATION_MAINTAIN) {
        maintain(chats, &entry, operation, result);
    }
    if (command->caller.size == 0) {
        return false;
    }
    CHECK(decimal_parse(slice_from(command->caller, strlen(PREFIX)), &number));
    /* In the rest of that entry, reads already follow the rules, and writes do not. */
    chats->chats[number].is_unknown |= index == chats->raised_index;
    chat_model_execute(&chats->chats[number], &entry, command, result);
    cluster->counts.chat_commands += chats->chats[number].is_unknown ? 0 : 1;
    return true;
}

/* --- Drawing commands --- */

static struct slice numbered(struct slice id, const char *kind, unsigned number,
                             char text[NAME_BYTES])
{
    (void)snprintf(text, NAME_BYTES, "%.*s-%s%u", (int)id.size, (const char *)id.data, kind,
                   number); /* Fits. */
    return slice_of_string(text);
}

static struct operation draw_on_session(struct sim *sim, struct slice id, struct text_field user)
{
    struct operation operation = {OPERATION_SESSION_PUT,
                                  .session = {.id = id, .fields.user_id = user}};

    operation.session.fields.ttl = sim_once_in(sim, 2)
                                       ? (struct ttl){TTL_SET, sim_between(sim, 1, MOST_TTL_MS)}
                                       : (struct ttl){TTL_CLEAR, 0};
    if (sim_once_in(sim, 30)) {
        return (struct operation){OPERATION_SESSION_DELETE, .session.id = id};
    }
    if (sim_once_in(sim, 2)) {
        operation.kind = OPERATION_SESSION_PATCH;
        operation.session.fields.user_id.kind = user.value.size > 0 ? FIELD_SET : FIELD_NULL;
    } else {
        operation.preconditions.if_none_match.kind = CONDITION_ANY;
    }
    return operation;
}

static struct operation draw_on_item(struct sim *sim, struct slice id, struct text_field user,
                                     struct texts *texts)
{
    const struct slice key =
        session_item_key_prefix(sim_between(sim, 0, SESSION_ITEM_KEY_FORMS - 1), id, texts->key);

    if (sim_once_in(sim, 2)) {
        return (struct operation){OPERATION_ITEM_GET, .item.key = key};
    }
    texts->value = (char)sim_between(sim, '1', '3');
    return (struct operation){OPERATION_ITEM_PUT,
                              .preconditions.if_match.kind =
                                  sim_once_in(sim, 8) ? CONDITION_ANY : CONDITION_NONE,
                              .item = {key, slice_of(&texts->value, 1), .user_id = user}};
}

static struct operation draw_task(struct sim *sim, struct slice id, struct slice user,
                                  struct texts *texts)
{
    texts->task = (struct new_task){
        .id = numbered(id, "task", sim_between(sim, 0, CHAT_TASKS - 1), texts->task_id),
        .agent_id = slice_of_string("idle"),
        .session_id = id,
        .user_id = user,
        .lane = id,
        .parallel = 1,
        .max_attempts = 1,
    };
    texts->task.when_busy = sim_once_in(sim, 2) ? WHEN_BUSY_REPLACE : WHEN_BUSY_QUEUE;
    return (struct operation){OPERATION_TASKS_CREATE, .tasks = {1, &texts->task}};
}

static struct operation draw(struct sim *sim, struct slice id, bool is_alone, struct texts *texts)
{
    const unsigned number = sim_between(sim, 0, CHAT_USERS);
    const unsigned choice = sim_between(sim, 0, 19);
    struct text_field user = {};

    if (number > 0) {
        user = (struct text_field){FIELD_SET, numbered(id, "user", number, texts->user)};
    }
    if (choice < 2 && is_alone && number > 0) {
        return (struct operation){OPERATION_USER_ERASE, .erasure = {user.value}};
    }
    if (choice < 5) {
        return draw_on_session(sim, id, user);
    }
    return choice < 8 ? draw_task(sim, id, user.value, texts) : draw_on_item(sim, id, user, texts);
}

/* --- Sending them --- */

static void on_answered(struct message *message)
{
    struct errand *errand = CONTAINER_OF(message, struct errand, submission.base.message);

    errand->node->n_out--;
    buffer_close(&errand->submission.command);
    buffer_close(&errand->submission.result);
    free(errand);
}

static void send_command(struct node *node, unsigned chat)
{
    struct sim *sim = node->cluster->sim;
    struct errand *errand = memory_new_zeroed(1, sizeof *errand);
    struct operation operations[MAX_OPERATIONS] = {};
    struct texts texts[MAX_OPERATIONS];
    char id[NAME_BYTES];

    (void)snprintf(id, sizeof id, PREFIX "%u", chat); /* Fits. */
    struct command command = {.ns = slice_of_string("default"),
                              .n_operations = sim_between(sim, 1, MAX_OPERATIONS),
                              .operations = operations,
                              .caller = slice_of_string(id)};

    for (uint32_t i = 0; i < command.n_operations; i++) {
        operations[i] = draw(sim, command.caller, command.n_operations == 1, &texts[i]);
    }
    command.is_transaction = operations[0].kind != OPERATION_USER_ERASE;
    if (!command.is_transaction) {
        node->cluster->chats->paused_until_ms = sim_now_ms(sim) + ERASURE_WAIT_MS;
    }
    errand->node = node;
    errand->submission.base.kind = NODE_REQUEST_WRITE;
    errand->submission.base.message.deliver = on_answered;
    errand->submission.feature_level = command_feature_level(&command);
    command_encode(&command, &errand->submission.command);
    node->n_out++;
    agreement_request(node->agreement, &errand->submission.base, sim_now_ms(sim));
    node_turn(node);
}

static void on_turn(void *data);

static void schedule_turn(struct cluster *cluster)
{
    struct cluster **event = memory_new(sizeof(struct cluster *));

    *event = cluster;
    sim_at(cluster->sim, sim_now_ms(cluster->sim) + sim_between(cluster->sim, 1, MOST_WAIT_MS),
           NULL, on_turn, event);
}

static void on_turn(void *data)
{
    struct cluster *cluster = *(struct cluster **)data;
    struct chats *chats = cluster->chats;
    const uint64_t now_ms = sim_now_ms(cluster->sim);

    if (sim_is_closing(cluster->sim) || chats->n_sent == MAX_CHATS * COMMANDS_PER_CHAT) {
        return;
    }
    struct node *node = &cluster->nodes[sim_between(cluster->sim, 0, cluster_size(cluster) - 1)];

    if (!cluster->is_quiet && node->is_alive && node->owner.paused_ms <= now_ms &&
        chats->paused_until_ms <= now_ms) {
        send_command(node, chats->n_sent++ / COMMANDS_PER_CHAT);
    }
    schedule_turn(cluster);
}

void chats_open(struct cluster *cluster)
{
    cluster->chats = memory_new_zeroed(1, sizeof *cluster->chats);
    schedule_turn(cluster);
}

void chats_close(struct cluster *cluster)
{
    free(cluster->chats);
}

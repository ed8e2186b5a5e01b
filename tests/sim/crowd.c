/* Many instances of an agent that do nothing but keep their leases, in groups that poll together.
 *
 * What must hold: no lease ends before its time after the last poll that was answered, unless that
 * saw its end. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/core/check.h"
#include "base/core/memory.h"
#include "storage/schema/command.h"
#include "storage/schema/result.h"
#include "storage/schema/tasks/rows.h"
#include "tests/sim/cluster_private.h"

#define AGENT    "crowd"
#define GROUP    100u
#define LEASE_MS 6000u
#define POLL_MS  (LEASE_MS / 3)
#define RETRY_MS 50u

struct member {
    unsigned number;
    bool is_waiting;      /* For its registration. */
    uint64_t epoch;       /* 0: it has none. */
    uint64_t lease_ms;    /* Its lease lasts until then, at least, ... */
    uint64_t lease_index; /* ... but for what was executed up to this index. */
};

struct group {
    struct crowd *crowd;
    struct member *members;
    unsigned n;
    bool is_waiting; /* For the answer to its poll. */
    bool is_silent;
    uint64_t next_ms;
};

struct crowd {
    struct cluster *cluster;
    unsigned n_members;
    struct member *members;
    struct group *groups;
    bool is_ending; /* Each group polls once more. */
};

/* --- What must hold --- */

static const struct member *find(const struct crowd *crowd, uint64_t epoch)
{
    for (unsigned i = 0; i < crowd->n_members; i++) {
        if (crowd->members[i].epoch == epoch) {
            return &crowd->members[i];
        }
    }
    return NULL;
}

void crowd_check_end(struct cluster *cluster, uint64_t index, uint64_t epoch)
{
    const struct member *member = cluster->crowd == NULL ? NULL : find(cluster->crowd, epoch);
    uint64_t now_ms = sim_now_ms(cluster->sim);

    if (member == NULL) {
        return;
    }
    cluster->counts.ended_leases++;
    SIM_EXPECT(cluster->sim, index <= member->lease_index || now_ms >= member->lease_ms,
               "the lease of instance %u ends %" PRIu64 " ms early", member->number,
               member->lease_ms - now_ms);
}

/* --- Registering --- */

struct registration {
    struct submission submission;
    struct member *member;
    struct node *node;
    uint64_t sent_ms;
};

static void on_registered(struct message *message)
{
    struct registration *registration =
        CONTAINER_OF(message, struct registration, submission.base.message);
    struct submission *submission = &registration->submission;
    struct member *member = registration->member;
    struct operation_result result;
    struct instance_row row;
    struct result whole;

    registration->node->n_out--;
    member->is_waiting = false;
    if (submission->base.status == STATUS_OK && submission->result.size > 0) {
        CHECK(result_decode(buffer_slice(&submission->result), &whole) == STATUS_OK &&
              result_next(&whole.operations, &result));
        if (outcome_is_success(result.outcome)) {
            CHECK(instance_row_decode(result.row, &row) == STATUS_OK);
            member->epoch = row.epoch;
            member->lease_ms = registration->sent_ms + LEASE_MS;
        }
    }
    buffer_close(&submission->command);
    buffer_close(&submission->result);
    free(registration);
}

static void start_registering(struct member *member, struct node *node)
{
    struct registration *registration = memory_new_zeroed(1, sizeof *registration);
    struct submission *submission = &registration->submission;
    struct operation operation = {.kind = OPERATION_INSTANCE_REGISTER};
    struct command command = {
        .ns = slice_of_string("default"), .n_operations = 1, .operations = &operation};
    char id[16];

    (void)snprintf(id, sizeof id, "c-%u", member->number); /* Fits. */
    operation.instance = (struct instance_operation){.agent_id = slice_of_string(AGENT),
                                                     .id = slice_of_string(id),
                                                     .ttl_ms = LEASE_MS,
                                                     .metadata = slice_of_string("{}")};
    registration->member = member;
    registration->node = node;
    registration->sent_ms = sim_now_ms(node->cluster->sim);
    member->is_waiting = true;
    node->n_out++;
    submission->base.kind = NODE_REQUEST_WRITE;
    submission->base.message.deliver = on_registered;
    submission->feature_level = command_feature_level(&command);
    command_encode(&command, &submission->command);
    agreement_request(node->agreement, &submission->base, registration->sent_ms);
}

/* True if all of the group are registered. */
static bool register_group(struct group *group, struct node *node)
{
    bool is_complete = true;

    for (unsigned i = 0; i < group->n; i++) {
        struct member *member = &group->members[i];

        is_complete = is_complete && member->epoch != 0;
        if (member->epoch == 0 && !member->is_waiting) {
            start_registering(member, node);
        }
    }
    return is_complete;
}

/* --- Polling --- */

struct group_poll {
    struct read_ticket ticket;
    struct group *group;
    struct node *node;
    uint64_t sent_ms;
};

static void on_confirmed(struct message *message)
{
    struct group_poll *poll = CONTAINER_OF(message, struct group_poll, ticket.base.message);
    struct group *group = poll->group;

    poll->node->n_out--;
    group->is_waiting = false;
    if (poll->ticket.base.status == STATUS_OK) {
        group->next_ms = poll->sent_ms + POLL_MS;
        group->is_silent = group->crowd->is_ending;
        for (unsigned i = 0; i < group->n; i++) {
            group->members[i].lease_ms = poll->sent_ms + LEASE_MS;
            group->members[i].lease_index = poll->ticket.index;
        }
    }
    free(poll);
}

static void start_poll(struct group *group, struct node *node)
{
    struct group_poll *poll = memory_new_zeroed(1, sizeof *poll);

    poll->group = group;
    poll->node = node;
    poll->sent_ms = sim_now_ms(node->cluster->sim);
    group->is_waiting = true;
    node->n_out++;
    for (unsigned i = 0; i < group->n; i++) {
        buffer_append(&node->renewals, &group->members[i].epoch, sizeof group->members[i].epoch);
    }
    poll->ticket.base.kind = NODE_REQUEST_READ;
    poll->ticket.base.message.deliver = on_confirmed;
    agreement_request(node->agreement, &poll->ticket.base, poll->sent_ms);
}

/* --- The loop of a group --- */

static void act(struct group *group)
{
    struct cluster *cluster = group->crowd->cluster;
    struct node *node = &cluster->nodes[sim_between(cluster->sim, 0, cluster->n_places - 1)];

    if (group->is_waiting || group->is_silent || !node->is_alive ||
        node->owner.paused_ms > sim_now_ms(cluster->sim)) {
        return;
    }
    if (register_group(group, node) && group->next_ms <= sim_now_ms(cluster->sim)) {
        start_poll(group, node);
    }
    node_turn(node);
}

static void on_group(void *data)
{
    struct group *group = *(struct group **)data;
    struct sim *sim = group->crowd->cluster->sim;
    uint64_t next_ms = sim_now_ms(sim) + RETRY_MS;
    struct group **next;

    if (sim_is_closing(sim)) {
        return;
    }
    act(group);
    if (group->next_ms > sim_now_ms(sim) && group->next_ms < next_ms) {
        next_ms = group->next_ms;
    }
    next = memory_new(sizeof(struct group *));
    *next = group;
    sim_at(sim, next_ms, NULL, on_group, next);
}

void crowd_open(struct cluster *cluster)
{
    struct crowd *crowd = memory_new_zeroed(1, sizeof *crowd);
    unsigned n = cluster->options.crowd;

    CHECK(n % GROUP == 0);
    cluster->crowd = crowd;
    crowd->cluster = cluster;
    crowd->n_members = n;
    crowd->members = memory_new_zeroed(n, sizeof *crowd->members);
    crowd->groups = memory_new_zeroed(n / GROUP, sizeof *crowd->groups);
    for (unsigned i = 0; i < n; i++) {
        crowd->members[i] = (struct member){.number = i};
    }
    for (unsigned i = 0; i < n / GROUP; i++) {
        struct group **event = memory_new(sizeof(struct group *));

        crowd->groups[i] = (struct group){
            .crowd = crowd, .members = &crowd->members[(size_t)i * GROUP], .n = GROUP};
        *event = &crowd->groups[i];
        sim_at(cluster->sim, sim_now_ms(cluster->sim) + i, NULL, on_group, event);
    }
}

bool cluster_crowd_is_complete(const struct cluster *cluster)
{
    return find(cluster->crowd, 0) == NULL;
}

bool cluster_crowd_is_polling(const struct cluster *cluster)
{
    return cluster->crowd->groups[0].is_waiting;
}

void cluster_silence_crowd(struct cluster *cluster)
{
    for (unsigned i = 0; i < cluster->crowd->n_members / GROUP; i++) {
        cluster->crowd->groups[i].is_silent = true;
    }
}

void cluster_end_crowd(struct cluster *cluster, unsigned late_ms)
{
    cluster->crowd->is_ending = true;
    for (unsigned i = 0; i < cluster->crowd->n_members / GROUP; i++) {
        struct group *group = &cluster->crowd->groups[i];

        group->next_ms = group->members[0].lease_ms + sim_between(cluster->sim, 0, late_ms);
    }
}

void crowd_close(struct cluster *cluster)
{
    if (cluster->crowd != NULL) {
        free(cluster->crowd->members);
        free(cluster->crowd->groups);
        free(cluster->crowd);
    }
}

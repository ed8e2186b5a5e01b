/* A node that joins: the leader dials it, sees who answers there, and offers it an id. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "raft/agreement/changes_private.h"

void changes_begin_dial(struct changes *changes, uint64_t asker,
                          const struct member_change *change,
                          struct membership_judgement *judgement)
{
    judgement->verdict = MEMBERSHIP_MAY;
    if (changes->is_dialling) {
        (void)snprintf(judgement->text, sizeof judgement->text,
                       "the leader is connecting to a new node"); /* Fits. */
        return;
    }
    changes->is_dialling = true;
    changes->asker = asker;
    changes->asker_number = change->number;
    changes->dialled = *change;
    changes->offered_id = 0;
    changes->options.dial(changes->options.data, changes->dialled.peer_address,
                            changes->dialled.invitation);
}

static void end_dial(struct changes *changes, struct membership_judgement *judgement)
{
    changes->is_dialling = false;
    changes->options.tell(changes->options.data, changes->asker, changes->asker_number, judgement);
}

static void refuse_joiner(struct changes *changes, enum member_reason reason, const char *text)
{
    struct membership_judgement judgement = {.verdict = MEMBERSHIP_REFUSED, .reason = reason};

    (void)snprintf(judgement.text, sizeof judgement.text, "%s", text); /* Cut is fine. */
    end_dial(changes, &judgement);
}

/* Is it one that can be offered a place, by what it says of itself? Refuses it, if not. */
static bool is_acceptable(struct changes *changes, const struct frame_hello *hello)
{
    char text[ERROR_MAX_TEXT];

    if (!slice_equals_string(hello->name, changes->dialled.name)) {
        (void)snprintf(
            text, sizeof text,
            "the node at %s is named \"%.*s\", not \"%s\": check the name and the address",
            changes->dialled.peer_address, (int)hello->name.size, (const char *)hello->name.data,
            changes->dialled.name);
        refuse_joiner(changes, MEMBER_REASON_NAME_TAKEN, text);
        return false;
    }
    if (hello->identity != IDENTITY_EMPTY &&
        !slice_equals_string(hello->cluster_id, changes->options.cluster_id)) {
        (void)snprintf(
            text, sizeof text,
            "the node belongs to cluster %.*s, not to this one (%s): use the correct "
            "directory or address. If this cluster has replaced that one, run \"holdfast member "
            "rejoin\" on the node. Do not delete the directory",
            (int)hello->cluster_id.size, (const char *)hello->cluster_id.data,
            changes->options.cluster_id);
        refuse_joiner(changes, MEMBER_REASON_OTHER_CLUSTER, text);
        return false;
    }
    if (hello->identity != IDENTITY_EMPTY &&
        membership_find_removed(changes->options.table, hello->id) != NULL) {
        (void)snprintf(text, sizeof text,
                       "the node was removed from this cluster (id %016" PRIx64
                       "): run \"holdfast member rejoin\" on it, to let it join as a new member",
                       hello->id);
        refuse_joiner(changes, MEMBER_REASON_REMOVED, text);
        return false;
    }
    if (hello->feature_level < membership_feature_level(changes->options.table)) {
        (void)snprintf(text, sizeof text,
                       "the cluster uses feature level %u, but \"%s\" only supports levels up to "
                       "%u: install the version that the other nodes run",
                       membership_feature_level(changes->options.table), changes->dialled.name,
                       hello->feature_level);
        refuse_joiner(changes, MEMBER_REASON_VERSION, text);
        return false;
    }
    return true;
}

static void make_offer(struct changes *changes, uint64_t wall_ms, struct frame *offer)
{
    const struct membership_table *table = changes->options.table;

    *offer = (struct frame){.type = FRAME_JOIN_OFFER};
    offer->join_offer.cluster_id = slice_of_string(changes->options.cluster_id);
    offer->join_offer.id = changes->offered_id;
    offer->join_offer.wall_ms = wall_ms;
    for (unsigned i = 0; i < table->n_rows && i < LIMIT_MEMBERS; i++) {
        if (table->rows[i].wanted == MEMBER_TEMPORARY) {
            continue; /* The node keeps this list for longer than the state remembers them. */
        }
        offer->join_offer.members[offer->join_offer.n_members++] = (struct frame_bootstrap_member){
            .id = table->rows[i].id,
            .name = slice_of_string(table->rows[i].name),
            .peer_address = slice_of_string(table->rows[i].peer_address),
            .api_address = slice_of_string(table->rows[i].api_address),
        };
    }
}

static bool has_moved(const struct membership_row *row, const struct frame_hello *hello)
{
    return !slice_equals_string(hello->peer_address, row->peer_address) ||
           !slice_equals_string(hello->api_address, row->api_address);
}

static bool copy_address(struct slice from, char to[LIMIT_ADDRESS_BYTES + 1])
{
    if (from.size == 0 || from.size > LIMIT_ADDRESS_BYTES) {
        return false;
    }
    memcpy(to, from.data, from.size);
    to[from.size] = '\0';
    return true;
}

/* Who answers is a member already, and was started again with other addresses: the others have to
 * know them, or nothing reaches it. */
static void move_member(struct changes *changes, const struct frame_hello *hello)
{
    const struct membership_judgement allowed = {.verdict = MEMBERSHIP_MAY, .id = hello->id};
    struct membership_judgement judgement = {.verdict = MEMBERSHIP_MAY};
    struct member_change update = changes->dialled;

    update.kind = MEMBER_CHANGE_UPDATE;
    if (copy_address(hello->peer_address, update.peer_address) &&
        copy_address(hello->api_address, update.api_address)) {
        changes_carry_out(changes, &update, &allowed);
    }
    end_dial(changes, &judgement); /* It is asked for again, and is done then. */
}

bool changes_met(struct changes *changes, const struct frame_hello *hello, bool has_authority,
                   uint64_t random, struct frame *offer, uint64_t wall_ms, uint64_t now_ms)
{
    struct membership_judgement judgement = {.verdict = MEMBERSHIP_MAY};
    struct membership_view view;
    uint64_t known_id = hello->identity == IDENTITY_EMPTY ? 0 : hello->id;
    const struct membership_row *lost;
    const struct membership_row *row;

    changes->now_ms = now_ms;
    if (!changes->is_dialling) {
        return false;
    }
    if (!changes_may_judge(changes) || changes_is_proposing(changes)) {
        end_dial(changes, &judgement); /* It is asked for again. */
        return false;
    }
    if (!is_acceptable(changes, hello)) {
        return false;
    }
    lost = changes->dialled.kind == MEMBER_CHANGE_REPLACE
               ? membership_find_name(changes->options.table, changes->dialled.name)
               : NULL;
    /* A used invitation could push out a node that restarts. */
    if (lost != NULL && lost->id != known_id && !has_authority) {
        refuse_joiner(changes, MEMBER_REASON_NAME_TAKEN,
                      "only a node with the cluster's authority.pem can replace a lost member, and "
                      "this node does not have it");
        return false;
    }
    row = membership_find(changes->options.table, known_id);
    if (row != NULL && hello->identity == IDENTITY_MEMBER && has_moved(row, hello)) {
        move_member(changes, hello);
        return false;
    }
    changes_look(changes, &view);
    if (row == NULL && changes_make_room(changes, &view)) {
        end_dial(changes, &judgement); /* It is asked for again. */
        return false;
    }
    membership_judge(changes->options.table, &view, &changes->dialled, known_id, &judgement);
    if (judgement.verdict != MEMBERSHIP_MAY) {
        end_dial(changes, &judgement);
        return false;
    }
    changes->offered_id = known_id != 0 ? known_id : random;
    make_offer(changes, wall_ms, offer);
    return true;
}

void changes_joined(struct changes *changes, enum member_reason why, const char *text,
                      uint64_t now_ms)
{
    struct membership_judgement judgement = {.verdict = MEMBERSHIP_MAY};

    changes->now_ms = now_ms;
    if (!changes->is_dialling) {
        return;
    }
    if (why != MEMBER_REASON_NONE && why != MEMBER_REASON_TEMPORARY) {
        refuse_joiner(changes, why, text);
        return;
    }
    /* A node that deletes its data at each start must never get a vote. */
    if ((why == MEMBER_REASON_TEMPORARY) != (changes->dialled.wanted == MEMBER_TEMPORARY)) {
        refuse_joiner(changes, MEMBER_REASON_ROLE,
                      why == MEMBER_REASON_TEMPORARY
                          ? "the node was started with --temporary, so it joins by itself"
                          : "the node was not started with --temporary");
        return;
    }
    if (changes_may_judge(changes) && !changes_is_proposing(changes)) {
        judgement.id = changes->offered_id;
        if (changes->dialled.kind == MEMBER_CHANGE_REPLACE) { /* The lost one may be back. */
            struct membership_view view;

            changes_look(changes, &view);
            membership_judge(changes->options.table, &view, &changes->dialled, changes->offered_id,
                             &judgement);
        }
        if (judgement.verdict == MEMBERSHIP_MAY) {
            changes_carry_out(changes, &changes->dialled, &judgement);
        }
    }
    end_dial(changes, &judgement); /* The asker sees it come, or asks again. */
}

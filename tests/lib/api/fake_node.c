#include "tests/lib/api/fake_node.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/core/check.h"
#include "base/os/clock.h"
#include "base/core/memory.h"
#include "raft/protocols/drafts.h"
#include "storage/machine/applier.h"
#include "storage/schema/feature.h"
#include "storage/machine/rates.h"

static void answer_addition(void *data, struct node_request *request)
{
    (void)data;
    mailbox_post(request->home, &request->message);
}

static void on_command(void *data, const struct command *command, uint64_t writes_per_s,
                       uint64_t time_ms)
{
    rates_on_command(data, command, writes_per_s, clock_ms(), time_ms);
}

static void open_drafts(struct node *node)
{
    struct drafts_options options = {.answer = answer_addition};

    node->draft_table = draft_table_open(LIMIT_DRAFTS_BYTES);
    node->drafts = memory_new(sizeof *node->drafts);
    options.table = node->draft_table;
    drafts_init(node->drafts, &options, 1);
}

struct node *fake_node_new(void)
{
    struct operation raise = {.kind = OPERATION_FEATURE_RAISE, .feature_level = FEATURE_LEVEL};
    struct node *node = memory_new_zeroed(1, sizeof(*node));

    node->state = state_new();
    queue_init(&node->submissions);
    queue_init(&node->tickets);
    queue_init(&node->waits);
    open_drafts(node);
    node->rates = rates_new();
    machine_watch(node->state->machine, on_command, node->rates);
    (void)state_operate(node->state, &raise); /* The first entry also writes the genesis. */
    node->status.feature_level = FEATURE_LEVEL;
    state_commit(node->state);
    return node;
}

static void close_spools(struct node *node)
{
    image_spools_close(node->exports);
    image_spools_close(node->spools);
    node->exports = NULL;
    node->spools = NULL;
}

void fake_node_free(struct node *node)
{
    fake_node_release(node);
    close_spools(node);
    drafts_close(node->drafts);
    free(node->drafts);
    draft_table_close(node->draft_table);
    state_free(node->state);
    rates_free(node->rates);
    free(node);
}

void fake_node_reopen(struct node *node)
{
    close_spools(node);
    state_flush(node->state);
    state_reopen(node->state);
    machine_watch(node->state->machine, on_command, node->rates);
}

void fake_node_restore(struct node *node)
{
    close_spools(node);
    state_flush(node->state);
    state_rebase(node->state, machine_revision(node->state->machine) + 1000);
    machine_watch(node->state->machine, on_command, node->rates);
}

void fake_node_pass(struct node *node, uint64_t ms)
{
    struct operation maintain = {.kind = OPERATION_MAINTAIN,
                                 .maintain = {.max_records = LIMIT_MAINTENANCE_RECORDS}};

    node->state->now_ms += ms;
    fake_node_operate(node, &maintain);
}

/* --- visibility --- */

static bool is_visible(const struct node *node, const struct visibility_wait *wait)
{
    return !node->holds_waits && wait->index <= node->state->index &&
           wait->revision <= machine_revision(node->state->machine) &&
           wait->time_ms <= machine_time_ms(node->state->machine);
}

static struct visibility_wait *wait_at(struct link *link)
{
    return CONTAINER_OF(CONTAINER_OF(link, struct message, link), struct visibility_wait, message);
}

/* Post what has become visible. */
static void publish(struct node *node)
{
    struct link *next;

    for (struct link *link = queue_first(&node->waits); link != NULL; link = next) {
        struct visibility_wait *wait = wait_at(link);

        next = queue_next(&node->waits, link);
        if (is_visible(node, wait)) {
            queue_remove(link);
            mailbox_post(wait->home, &wait->message);
        }
    }
}

bool applier_wait_visible(struct applier *applier, struct visibility_wait *wait)
{
    struct node *node = (struct node *)(void *)applier;

    node->n_waits++;
    if (is_visible(node, wait)) {
        return true;
    }
    queue_push(&node->waits, &wait->message.link);
    return false;
}

bool applier_wait_cancel(struct applier *applier, struct visibility_wait *wait)
{
    const struct node *node = (const struct node *)(const void *)applier;

    for (struct link *link = queue_first(&node->waits); link != NULL;
         link = queue_next(&node->waits, link)) {
        if (wait_at(link) == wait) {
            queue_remove(link);
            return true;
        }
    }
    return false;
}

void fake_node_operate(struct node *node, const struct operation *operation)
{
    (void)state_operate(node->state, operation);
    state_commit(node->state);
    publish(node);
}

/* --- writes --- */

static void execute(struct node *node, struct submission *submission)
{
    struct command command;

    submission->base.status = node->status.feature_level < FEATURE_LEVEL_BASE ||
                                      node->status.feature_level < submission->feature_level
                                  ? STATUS_UNSUPPORTED
                                  : node->outcome;
    if (submission->base.status == STATUS_OK && node->n_deferrals > 0) {
        node->n_deferrals--;
        result_begin(&submission->result, 0, 0);
        result_add(&submission->result, &(struct operation_result){.outcome = OUTCOME_DEFERRED});
        result_finish(&submission->result, 1);
    } else if (submission->base.status == STATUS_OK) {
        CHECK(command_decode(buffer_slice(&submission->command), &command, NULL) == STATUS_OK);
        (void)state_execute(node->state, &command);
        buffer_append_slice(&submission->result, buffer_slice(&node->state->results[0]));
        command_close(&command);
        state_commit(node->state);
        publish(node);
    }
    mailbox_post(submission->base.home, &submission->base.message);
}

enum status node_enqueue(struct node *node, struct submission *submission)
{
    if (node->look != NULL) {
        node->look(buffer_slice(&submission->command));
    }
    if (node->submit_status != STATUS_OK) {
        return node->submit_status;
    }
    node->n_submissions++;
    if (node->holds_submissions) {
        queue_push(&node->submissions, &submission->base.message.link);
    } else {
        execute(node, submission);
    }
    return STATUS_OK;
}

void node_wake(struct node *node)
{
    (void)node; /* It has no thread. */
}

/* --- reads --- */

static void answer(struct node *node, struct read_ticket *ticket)
{
    ticket->base.status = node->ticket_status;
    ticket->index = node->state->index;
    ticket->time_ms = machine_time_ms(node->state->machine) + node->ahead_ms;
    mailbox_post(ticket->base.home, &ticket->base.message);
}

enum status node_read(struct node *node, struct read_ticket *ticket)
{
    if (node->read_status != STATUS_OK) {
        return node->read_status;
    }
    node->n_tickets++;
    if (node->holds_tickets) {
        queue_push(&node->tickets, &ticket->base.message.link);
    } else {
        answer(node, ticket);
    }
    return STATUS_OK;
}

void node_renew_lease(struct node *node, uint64_t epoch)
{
    node->renewed_lease = epoch;
}

enum status node_change(struct node *node, struct member_change *change)
{
    if (node->change_status != STATUS_OK) {
        return node->change_status;
    }
    node->n_changes++;
    node->asked = *change;
    change->base.status = node->outcome_of_change.base.status;
    change->reason = node->outcome_of_change.reason;
    change->id = node->outcome_of_change.id;
    memcpy(change->text, node->outcome_of_change.text, sizeof change->text);
    mailbox_post(change->base.home, &change->base.message);
    return STATUS_OK;
}

/* The members n1, which is this node, n2 and so on answer with node->reports. */
enum status node_survey(struct node *node, struct member_survey *survey)
{
    if (node->survey_status != STATUS_OK) {
        return node->survey_status;
    }
    node->question = survey->question;
    survey->n_members = node->n_reports > 0 ? node->n_reports : 1;
    for (unsigned i = 0; i < survey->n_members; i++) {
        (void)snprintf(survey->members[i].name, sizeof survey->members[i].name, "n%u", i + 1);
        buffer_append_slice(&survey->members[i].report, node->reports[i]);
    }
    mailbox_post(survey->base.home, &survey->base.message);
    return STATUS_OK;
}

void node_set_reporter(struct node *node, const struct node_reporter *reporter)
{
    (void)node; /* It has no thread that would call the reporter. */
    (void)reporter;
}

void fake_node_release(struct node *node)
{
    struct link *link;

    node->holds_submissions = false;
    node->holds_tickets = false;
    node->holds_waits = false;
    while ((link = queue_pop(&node->submissions)) != NULL) {
        struct message *message = CONTAINER_OF(link, struct message, link);

        execute(node, CONTAINER_OF(message, struct submission, base.message));
    }
    while ((link = queue_pop(&node->tickets)) != NULL) {
        struct message *message = CONTAINER_OF(link, struct message, link);

        answer(node, CONTAINER_OF(message, struct read_ticket, base.message));
    }
    while ((link = queue_pop(&node->waits)) != NULL) {
        struct visibility_wait *wait = wait_at(link);

        mailbox_post(wait->home, &wait->message);
    }
}

/* --- drafts --- */

enum status node_add_to_draft(struct node *node, struct draft_addition *addition)
{
    const struct drafts_view view = {.is_leader = true, .leader_id = 1, .term = 1};

    if (node->draft_status != STATUS_OK) {
        return node->draft_status;
    }
    drafts_add(node->drafts, addition);
    drafts_flush(node->drafts, &view, node->state->now_ms);
    draft_table_notify(node->draft_table);
    return STATUS_OK;
}

struct draft_table *node_drafts(struct node *node)
{
    return node->draft_table;
}

/* --- what is known --- */

struct rates *node_rates(struct node *node)
{
    return node->rates;
}

struct archive *node_archive(struct node *node)
{
    return node->archive;
}

struct mirror *node_mirror(struct node *node)
{
    return node->mirror;
}

struct totals *node_totals(struct node *node)
{
    return node->totals;
}

struct authority_file *node_authority(struct node *node)
{
    return node->authority;
}

static struct image_spools *open_spools(const struct node *node, bool has_exports)
{
    struct image_spools_options options = node->spools_options;
    struct image_spools *spools;
    char directory[128];

    (void)snprintf(directory, sizeof(directory), "%s/images", node->state->directory);
    options.store = node->state->store;
    options.directory = directory;
    options.has_exports = has_exports;
    CHECK(image_spools_open(&options, &spools, NULL) == STATUS_OK);
    return spools;
}

struct image_spools *node_spools(struct node *node)
{
    if (node->spools == NULL) {
        node->spools = open_spools(node, false);
    }
    return node->spools;
}

struct image_spools *node_exports(struct node *node)
{
    if (node->exports == NULL) {
        node->exports = open_spools(node, true);
    }
    return node->exports;
}

struct store *node_store(struct node *node)
{
    return node->state->store;
}

struct applier *node_applier(struct node *node)
{
    return (struct applier *)(void *)node;
}

bool node_has_removed(struct node *node, uint64_t id)
{
    (void)node;
    (void)id;
    return false;
}

void node_status(struct node *node, struct node_status *status)
{
    *status = node->status;
}

void applier_visible(const struct applier *applier, struct applier_visible *visible)
{
    const struct node *node = (const struct node *)(const void *)applier;

    visible->index = node->state->index;
    visible->revision = machine_revision(node->state->machine);
    visible->time_ms = node->state->now_ms;
}

void applier_statistics(const struct applier *applier, struct applier_statistics *statistics)
{
    (void)applier;
    *statistics = (struct applier_statistics){0};
}

size_t applier_queued_bytes(const struct applier *applier)
{
    (void)applier;
    return 0;
}

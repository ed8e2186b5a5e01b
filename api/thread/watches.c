/* Watches with the same kind, namespace and name form a group. The groups are in a search tree.
 *
 * 1. on_revision() reads the new records of the change log, a limited number per loop iteration.
 * 2. For each change, it looks up the matching groups and calls their watches.
 *
 * on_drafts() does the same for drafts, and on_look() detects a stalled node.
 *
 * If the state cannot be read, or the change log no longer has the next revision, all watches get
 * WATCH_LOST. */
#include "api/thread/watches.h"

#include <search.h>
#include <stdlib.h>

#include "api/thread/context.h"
#include "api/thread/draft_sweep.h"
#include "api/thread/reads.h"
#include "base/core/check.h"
#include "base/core/memory.h"
#include "base/os/watchdog.h"
#include "storage/tasks/task_view.h"

#define MOST_STEPS   2000u /* on_revision() yields after this many revisions and changes. */
#define PREFIX_BYTES 255u  /* Longer prefixes are truncated to this size. */
#define NO_LEADER_MS 5000u /* After this long without a leader, the node counts as stalled. */
#define LOOK_MS      250u  /* Interval between checks of the node's status. */

struct group_key {
    enum watch_kind kind;
    uint64_t namespace_id;
    struct slice name;
};

struct watch_group {
    struct group_key key; /* Must be first: it is the tree's key. key.name points to @name. */
    struct link link;
    struct queue watches;
    uint8_t name[];
};

struct watches {
    struct api_thread *thread;
    struct subscriber subscriber;
    struct draft_listener drafts;
    struct deadline look; /* Timer for on_look(); armed while there are groups. */
    uint64_t seen;        /* The revision up to which changes were reported. */
    void *tree;           /* The tsearch() tree of all groups; NULL if there are none. */
    struct queue groups[WATCH_KINDS];
    unsigned n_prefixes[PREFIX_BYTES + 1]; /* Number of WATCH_PREFIX groups per prefix length. */
    /* Number of revisions with an empty change record since the last on_look(). The first one
     * notifies the task watches immediately; the next on_look() does so once for all others. */
    unsigned n_empty;
    struct buffer resource; /* The path of the change that is being reported. */
};

/* --- Groups --- */

static int compare_keys(const void *left, const void *right)
{
    const struct group_key *a = left;
    const struct group_key *b = right;

    if (a->kind != b->kind) {
        return a->kind < b->kind ? -1 : 1;
    }
    if (a->namespace_id != b->namespace_id) {
        return a->namespace_id < b->namespace_id ? -1 : 1;
    }
    return slice_compare(a->name, b->name);
}

static struct watch_group *find_group(const struct watches *watches, const struct group_key *key)
{
    void *const *node = tfind(key, &watches->tree, compare_keys);

    return node == NULL ? NULL : *node;
}

static struct watch_group *add_group(struct watches *watches, const struct group_key *key)
{
    struct watch_group *group = memory_new(sizeof *group + key->name.size);

    if (key->name.size > 0) {
        memcpy(group->name, key->name.data, key->name.size);
    }
    group->key = *key;
    group->key.name = slice_of(group->name, key->name.size);
    queue_init(&group->watches);
    CHECK(tsearch(group, &watches->tree, compare_keys) != NULL);
    queue_push(&watches->groups[key->kind], &group->link);
    if (key->kind == WATCH_PREFIX) {
        watches->n_prefixes[key->name.size]++;
    }
    return group;
}

static void remove_group(struct watches *watches, struct watch_group *group)
{
    if (group->key.kind == WATCH_PREFIX) {
        watches->n_prefixes[group->key.name.size]--;
    }
    queue_remove(&group->link);
    (void)tdelete(group, &watches->tree, compare_keys); /* Cannot fail: the group is in the tree. */
    free(group);
}

static bool has_kind(const struct watches *watches, enum watch_kind kind)
{
    return !queue_is_empty(&watches->groups[kind]);
}

/* --- Calling watches --- */

static void tell_group(struct watch_group *group, const struct watch_news *news)
{
    struct link *link = queue_first(&group->watches);

    for (; link != NULL; link = queue_next(&group->watches, link)) {
        struct watch *watch = CONTAINER_OF(link, struct watch, link);

        if (news->cause != WATCH_CHANGE || news->revision > watch->after) {
            watch->on_news(watch, news);
        }
    }
}

static void tell(struct watches *watches, enum watch_kind kind, uint64_t namespace_id,
                 struct slice name, const struct watch_news *news)
{
    const struct group_key key = {kind, namespace_id, name};
    struct watch_group *group = has_kind(watches, kind) ? find_group(watches, &key) : NULL;

    if (group != NULL) {
        tell_group(group, news);
    }
}

static void tell_kind(struct watches *watches, enum watch_kind kind, enum watch_cause cause)
{
    const struct watch_news news = {.cause = cause, .revision = watches->seen + 1};
    const struct queue *groups = &watches->groups[kind];

    for (struct link *link = queue_first(groups); link != NULL; link = queue_next(groups, link)) {
        tell_group(CONTAINER_OF(link, struct watch_group, link), &news);
    }
}

static void tell_all(struct watches *watches, enum watch_cause cause)
{
    for (enum watch_kind kind = 0; kind < WATCH_KINDS; kind++) {
        tell_kind(watches, kind, cause);
    }
}

/* --- The change log --- */

void watch_append_resource(struct buffer *text, const struct change *change)
{
    static const char *const bases[] = {
        [RESOURCE_ITEM] = "items/",      [RESOURCE_SESSION] = "sessions/",
        [RESOURCE_EVENTS] = "sessions/", [RESOURCE_NAMESPACE] = "",
        [RESOURCE_AGENT] = "agents/",    [RESOURCE_INSTANCE] = "agents/",
        [RESOURCE_TASK] = "tasks/",      [RESOURCE_SCHEDULE] = "schedules/",
    };
    struct slice name = change->name;

    buffer_append_string(text, bases[change->resource]);
    if (change->resource == RESOURCE_INSTANCE) { /* The name is AGENT/INSTANCE. */
        buffer_append_slice(text, change->agent_id);
        buffer_append_string(text, "/instances/");
        name = slice_from(name, change->agent_id.size + 1);
    }
    buffer_append_slice(text, name);
    buffer_append_string(text, change->resource == RESOURCE_EVENTS ? "/events" : "");
}

static void tell_prefixes(struct watches *watches, const struct watch_news *news)
{
    for (size_t size = 0; size <= news->resource.size && size <= PREFIX_BYTES; size++) {
        if (watches->n_prefixes[size] > 0) {
            tell(watches, WATCH_PREFIX, news->change->namespace_id,
                 slice_of(news->resource.data, size), news);
        }
    }
}

static enum status tell_of_task(struct watches *watches, struct view *view,
                                const struct watch_news *news)
{
    const struct change *change = news->change;
    struct task_row task;
    enum status status;

    tell(watches, WATCH_TASK, change->namespace_id, change->name, news);
    if (!has_kind(watches, WATCH_SESSION)) {
        return STATUS_OK;
    }
    status = view_task(view, change->namespace_id, change->name, &task);
    if (status == STATUS_OK) {
        tell(watches, WATCH_SESSION, change->namespace_id, task.session_id, news);
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

static enum status tell_of_change(struct watches *watches, struct view *view, uint64_t revision,
                                  const struct change *change)
{
    struct watch_news news = {.cause = WATCH_CHANGE, .revision = revision, .change = change};

    if (change->resource == RESOURCE_NAMESPACE) {
        /* The change lacks the id of the deleted namespace, so notify all watches. */
        if (change->action == CHANGE_DELETE) {
            tell_all(watches, WATCH_OTHER);
        }
        return STATUS_OK;
    }
    buffer_clear(&watches->resource);
    watch_append_resource(&watches->resource, change);
    news.resource = buffer_slice(&watches->resource);
    tell(watches, WATCH_USER, change->namespace_id, change->user_id, &news);
    tell(watches, WATCH_AGENT, change->namespace_id, change->agent_id, &news);
    if (has_kind(watches, WATCH_PREFIX)) {
        tell_prefixes(watches, &news);
    }
    if (change->resource == RESOURCE_SESSION || change->resource == RESOURCE_EVENTS) {
        tell(watches, WATCH_SESSION, change->namespace_id, change->name, &news);
    }
    return change->resource == RESOURCE_TASK ? tell_of_task(watches, view, &news) : STATUS_OK;
}

static enum status tell_of_next_revision(struct watches *watches, struct view *view,
                                         unsigned *n_steps)
{
    struct change_set set;
    struct change change;
    enum status status = change_read(view->txn, watches->seen + 1, &set);

    /* A change to a token or issuer writes an empty record, and may revoke a waiting request's
     * rights. So notify the task watches; streams and feeds recheck their rights before they send.
     * Any client can also cause empty records, so @n_empty throttles these notifications. */
    if (status == STATUS_OK && set.n_changes == 0 && watches->n_empty++ == 0) {
        tell_kind(watches, WATCH_TASK, WATCH_OTHER);
    }
    while (status == STATUS_OK && change_next(&set.changes, &change)) {
        watchdog_progress();
        status = tell_of_change(watches, view, set.revision, &change);
        ++*n_steps;
    }
    if (status == STATUS_OK) {
        watches->seen = set.revision;
    }
    return status;
}

static void wait_for_revision(struct watches *watches)
{
    if (watches->tree != NULL && !watches->subscriber.is_waiting) {
        subscription_wait(&watches->thread->subscription, &watches->subscriber, watches->seen);
    }
}

static void on_revision(struct subscriber *subscriber)
{
    struct watches *watches = CONTAINER_OF(subscriber, struct watches, subscriber);
    struct api_thread *thread = watches->thread;
    struct view *view = thread->is_draining ? NULL : reads_view_begin(thread->reads);

    if (view == NULL) {
        /* Give up without waiting for the next revision; the on_look() timer resubscribes. */
        tell_all(watches, WATCH_LOST);
        return;
    }
    for (unsigned n = 0; n < MOST_STEPS && watches->seen < view->state->revision; n++) {
        if (tell_of_next_revision(watches, view, &n) != STATUS_OK) {
            tell_all(watches, WATCH_LOST);
            watches->seen = view->state->revision;
        }
    }
    reads_view_end(thread->reads);
    wait_for_revision(watches);
}

/* --- Drafts, and the status of the node --- */

static void tell_of_draft(void *data, const struct draft *draft)
{
    const struct watch_news news = {.cause = WATCH_OTHER};

    tell(data, WATCH_SESSION, draft->key.namespace_id, draft->key.session_id, &news);
}

static void on_drafts(struct message *message)
{
    struct draft_listener *drafts = CONTAINER_OF(message, struct draft_listener, message);
    struct watches *watches = CONTAINER_OF(drafts, struct watches, drafts);

    draft_table_news(node_drafts(watches->thread->node), drafts, tell_of_draft, watches);
    if (watches->thread->number == 0) {
        draft_sweep(watches->thread);
    }
}

static void on_look(struct deadline *deadline)
{
    struct watches *watches = CONTAINER_OF(deadline, struct watches, look);
    struct node_status status;

    node_status(watches->thread->node, &status);
    if (status.leaderless_ms >= NO_LEADER_MS || (status.causes & NODE_CAUSE_APPLY_STUCK) != 0) {
        tell_all(watches, WATCH_STALLED);
    }
    if (watches->n_empty > 1) {
        tell_kind(watches, WATCH_TASK, WATCH_OTHER);
    }
    watches->n_empty = 0;
    wait_for_revision(watches);
    deadlines_arm(&watches->thread->deadlines, deadline, LOOK_MS);
}

/* --- Lifecycle --- */

struct watches *watches_new(struct api_thread *thread)
{
    struct watches *watches = memory_new_zeroed(1, sizeof *watches);

    watches->thread = thread;
    watches->subscriber.on_change = on_revision;
    watches->drafts.message.deliver = on_drafts;
    watches->drafts.home = &thread->mailbox;
    watches->look.on_due = on_look;
    for (enum watch_kind kind = 0; kind < WATCH_KINDS; kind++) {
        queue_init(&watches->groups[kind]);
    }
    draft_table_listen(node_drafts(thread->node), &watches->drafts);
    return watches;
}

void watches_detach(struct watches *watches)
{
    draft_table_ignore(node_drafts(watches->thread->node), &watches->drafts);
}

void watches_free(struct watches *watches)
{
    CHECK(watches->tree == NULL);
    watches_detach(watches);
    /* The draft table may have posted watches->drafts.message; deliver it before freeing it. */
    mailbox_drain(&watches->thread->mailbox);
    buffer_close(&watches->resource);
    free(watches);
}

uint64_t watches_revision(const struct watches *watches)
{
    CHECK(watches->tree != NULL);
    return watches->seen;
}

void watch_begin(struct watches *watches, struct watch *watch, const struct view *view,
                 enum watch_kind kind, uint64_t namespace_id, struct slice name)
{
    struct group_key key = {kind, namespace_id, name};

    if (kind == WATCH_PREFIX && name.size > PREFIX_BYTES) {
        key.name.size = PREFIX_BYTES;
    }
    if (watches->tree == NULL) {
        deadlines_arm(&watches->thread->deadlines, &watches->look, LOOK_MS);
    }
    if (watches->tree == NULL || view->state->revision < watches->seen) {
        watches->seen = view->state->revision;
    }
    watch->after = view->state->revision;
    watch->group = find_group(watches, &key);
    if (watch->group == NULL) {
        watch->group = add_group(watches, &key);
    }
    queue_push(&watch->group->watches, &watch->link);
    wait_for_revision(watches);
}

void watch_end(struct watches *watches, struct watch *watch)
{
    queue_remove(&watch->link);
    if (queue_is_empty(&watch->group->watches)) {
        remove_group(watches, watch->group);
    }
    watch->group = NULL;
    if (watches->tree == NULL) {
        subscriber_cancel(&watches->subscriber);
        deadline_disarm(&watches->look);
    }
}

struct slice watch_name(const struct watch *watch)
{
    return watch->group->key.name;
}

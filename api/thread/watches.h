/* Notifies the event streams, change feeds and waiting requests of one api thread of the changes
 * that concern them. A single subscriber reads the change log, and looks up the matching watches by
 * name. So a typical write does not have to visit the watches that it does not match.
 *
 * Only the owning api thread may call these functions. */
#ifndef HOLDFAST_API_WATCHES_H
#define HOLDFAST_API_WATCHES_H

#include "base/core/queue.h"
#include "storage/state/change.h"
#include "storage/state/view.h"

struct api_thread;
struct watches;
struct watch_group;

/* Determines how the name of a watch is matched against changes. */
enum watch_kind {
    WATCH_SESSION, /* Changes to the session with this id, or to its events, tasks or drafts. */
    WATCH_TASK,
    WATCH_USER,  /* All changes with this user_id. */
    WATCH_AGENT, /* All changes with this agent_id. */
    /* Changes whose watch_append_resource() path starts with the name, which may be empty. A
     * long prefix is truncated, so it may match other changes too. */
    WATCH_PREFIX,
    WATCH_KINDS
};

enum watch_cause {
    WATCH_CHANGE, /* A change matches the watch. */
    /* The owner should recheck: a draft, token or issuer may have changed, a namespace was
     * deleted, or a held task's attempt ended before the watch began. */
    WATCH_OTHER,
    WATCH_LOST,    /* Changes from @revision on may be missed, or the server is stopping. */
    WATCH_STALLED, /* No leader for 5 s, or a stuck apply thread. Repeated while this lasts. */
};

struct watch_news {
    enum watch_cause cause;
    uint64_t revision;           /* Set for WATCH_CHANGE and WATCH_LOST. */
    const struct change *change; /* Set for WATCH_CHANGE. */
    struct slice resource;       /* Set for WATCH_CHANGE: the path from watch_append_resource(). */
};

/* A registration for changes, embedded in the stream or request that owns it. */
struct watch {
    /* The owner's callback. It must not begin or end a watch, or respond to a request. @news is
     * valid only during the call. */
    void (*on_news)(struct watch *watch, const struct watch_news *news);
    /* Private. */
    struct link link;
    struct watch_group *group;
    uint64_t after; /* Only changes after this revision are reported. */
};

struct watches *watches_new(struct api_thread *thread);
/* All watches must have ended. */
void watches_free(struct watches *watches);
/* Stop listening for drafts, but free nothing. Replaces watches_free() if the thread stops with
 * unfinished requests. */
void watches_detach(struct watches *watches);

/* The revision up to which all changes were reported. Requires at least one active watch. */
uint64_t watches_revision(const struct watches *watches);

/* Call on_news() for matching changes that are newer than @view, until watch_end(). Copies
 * @name. */
void watch_begin(struct watches *watches, struct watch *watch, const struct view *view,
                 enum watch_kind kind, uint64_t namespace_id, struct slice name);
void watch_end(struct watches *watches, struct watch *watch);

/* The name passed to watch_begin(), valid until watch_end(). Do not use with WATCH_PREFIX. */
struct slice watch_name(const struct watch *watch);

/* Append the path of the changed resource within its namespace, such as "items/web/title". The
 * path is not percent-encoded. */
void watch_append_resource(struct buffer *text, const struct change *change);

#endif

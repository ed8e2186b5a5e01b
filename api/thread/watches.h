/* Tells the event streams, change feeds and waiting requests of one api thread about the changes
 * that concern them. One subscriber reads the change log for all, and finds the watches of a change
 * by its names. So the cost of a write does not depend on how many idle watches there are.
 *
 * On the thread of the loop. */
#ifndef HOLDFAST_API_WATCHES_H
#define HOLDFAST_API_WATCHES_H

#include "base/core/queue.h"
#include "storage/state/change.h"
#include "storage/state/view.h"

struct api_thread;
struct watches;
struct watch_group;

/* What the name of a watch is. */
enum watch_kind {
    WATCH_SESSION, /* The session itself, its events, tasks and drafts. */
    WATCH_TASK,
    WATCH_USER,   /* All changes with this user_id. */
    WATCH_AGENT,  /* All changes with this agent_id. */
    WATCH_PREFIX, /* Of watch_append_resource(), or empty. A long one may get other changes too. */
    WATCH_KINDS
};

enum watch_cause {
    WATCH_CHANGE,  /* A change that fits the watch. */
    WATCH_OTHER,   /* Look again: a draft has changed, or a token, or a namespace was deleted. */
    WATCH_LOST,    /* Changes from the revision on may be left out, or the server stops. */
    WATCH_STALLED, /* No leader for 5 s, or a stuck apply thread. It is repeated. */
};

struct watch_news {
    enum watch_cause cause;
    uint64_t revision;           /* With WATCH_CHANGE and WATCH_LOST. */
    const struct change *change; /* With WATCH_CHANGE, ... */
    struct slice resource;       /* ... as is its watch_append_resource(). */
};

/* Embedded in its owner. */
struct watch {
    /* Set by the owner. @news is borrowed. It must not begin or end a watch, or answer a request.
     */
    void (*on_news)(struct watch *watch, const struct watch_news *news);
    /* Private. */
    struct link link;
    struct watch_group *group;
    uint64_t after; /* The revision at which it began. */
};

struct watches *watches_new(struct api_thread *thread);
/* All watches must have ended. */
void watches_free(struct watches *watches);
/* Instead, for a thread that stops with unfinished requests: only stop listening to the node. */
void watches_detach(struct watches *watches);

/* All changes up to this revision were reported. Only while there is a watch. */
uint64_t watches_revision(const struct watches *watches);

/* Call on_news() for what is newer than @view, until watch_end(). @name is copied. */
void watch_begin(struct watches *watches, struct watch *watch, const struct view *view,
                 enum watch_kind kind, uint64_t namespace_id, struct slice name);
void watch_end(struct watches *watches, struct watch *watch);

/* As given to watch_begin(); borrowed until watch_end(). Not for WATCH_PREFIX. */
struct slice watch_name(const struct watch *watch);

/* "items/web/title": the path of what has changed within its namespace, not percent-encoded. */
void watch_append_resource(struct buffer *text, const struct change *change);

#endif

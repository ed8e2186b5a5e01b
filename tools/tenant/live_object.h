/* Compares a session or item from an export with its current version in the cluster. Only
 * contents are compared, not revisions or timestamps. Blocking; not thread-safe. */
#ifndef HOLDFAST_TOOLS_LIVE_OBJECT_H
#define HOLDFAST_TOOLS_LIVE_OBJECT_H

#include "storage/schema/rows.h"
#include "tools/cli/cli_run.h"

enum live_state { LIVE_MISSING, LIVE_DIFFERS, LIVE_SAME, LIVE_STATES };

/* A fingerprint of a session and its events. Zero it once; it can be reused for further
 * sessions. */
struct session_print {
    struct buffer id; /* NUL-terminated. */
    uint64_t n_events;
    /* Private. */
    uint64_t document;
    uint64_t events;
};

void session_print_begin(struct session_print *print, const struct session_row *row);
void session_print_add(struct session_print *print, const struct event_row *event);
void session_print_close(struct session_print *print);

enum cli_exit live_session_compare(struct cli *cli, const char *ns,
                                   const struct session_print *print, enum live_state *state);
enum cli_exit live_item_compare(struct cli *cli, const char *ns, const struct item_row *item,
                                enum live_state *state);

/* GET the session @id, leaving its "state" as JSON text. The caller releases *@row. */
enum cli_exit live_session_get(struct cli *cli, const char *ns, const char *id, json_t **row);

#endif

/* Compares a session or an item of an export with the one that a namespace has now. Only contents
 * count: not revisions, and not times. One thread; blocks. */
#ifndef HOLDFAST_TOOLS_LIVE_OBJECT_H
#define HOLDFAST_TOOLS_LIVE_OBJECT_H

#include "storage/schema/rows.h"
#include "tools/cli/cli_run.h"

enum live_state { LIVE_MISSING, LIVE_DIFFERS, LIVE_SAME, LIVE_STATES };

/* What is compared of a session. Zeroed at first, and used for one session after another. */
struct session_print {
    struct buffer id; /* With NUL. */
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

/* GET the session @id, with its state as text. The caller releases *@row. */
enum cli_exit live_session_get(struct cli *cli, const char *ns, const char *id, json_t **row);

#endif

/* The settings of the daemon, one by one: a table with the name, kind, bounds, default and help of
 * each, and the one way in which a text becomes a value.
 *
 * The flag --data-dir, the variable HOLDFAST_DATA_DIR and the file's key data-dir are one setting.
 * Used once, before threads start. */
#ifndef HOLDFAST_DAEMON_SETTING_H
#define HOLDFAST_DAEMON_SETTING_H

#include <stddef.h>

#include "base/core/slice.h"
#include "daemon/settings/options.h"

#define SETTINGS_MAX           64u /* More than there are. */
#define SETTING_PREFIX         "HOLDFAST_"
#define SETTING_VARIABLE_BYTES 64

/* How values are written, for --help and docs/settings.md. */
#define SETTING_SYNTAX                                                                             \
    "A TIME is a duration such as 150ms, 30s, 5m, 2h, 7d or 1h30m. A plain number\n"               \
    "means seconds, except milliseconds for --election-timeout, --heartbeat and\n"                 \
    "--slow-request, and days for --archive-retention. A SIZE is a number of bytes,\n"             \
    "or a value such as 512K, 64M, 10G or 1T (powers of 1024; MB and MiB mean M).\n"               \
    "Separate list items with commas or spaces. A switch accepts true, false, yes,\n"              \
    "no, on or off. Relative paths start at the working directory of holdfastd.\n"

enum setting_kind {
    SETTING_TEXT,
    SETTING_WORD, /* In lower case, whatever was written. */
    SETTING_PATH, /* Absolute, whatever was written. */
    SETTING_NAME,
    SETTING_ADDRESS,
    SETTING_NODES, /* NAME=HOST:PORT of several, see raft/members/bootstrap.h. */
    SETTING_DSN,   /* Of Sentry. An empty one unsets it. */
    SETTING_URLS,  /* Of members' APIs. */
    SETTING_COUNT,
    SETTING_DURATION,
    SETTING_SIZE,
    SETTING_SWITCH,
    SETTING_LEVEL,
    SETTING_FORMAT
};

struct setting {
    const char *name;
    enum setting_kind kind;
    size_t offset;        /* In struct options. */
    const char *fallback; /* The default, as text; NULL: not set. */
    uint64_t least;       /* SETTING_ADDRESS: the port if none is given. */
    uint64_t most;
    uint64_t unit_ms; /* SETTING_DURATION: what a number alone counts, and the field, too. */
    const char *placeholder;
    const char *help;
};

/* The @i-th of the table; NULL behind the last. */
const struct setting *setting_at(size_t i);

/* The title of the group that begins with @setting; NULL: it continues a group. */
const char *setting_group_title(const struct setting *setting);

/* HOLDFAST_DATA_DIR for the @name data-dir. Returns @variable. */
const char *setting_variable(const char *name, char variable[SETTING_VARIABLE_BYTES]);

/* The setting that is called so, in any letter case, with "-" or "_"; NULL: there is none. */
const struct setting *setting_find(struct slice name);
/* The name that is closest to @name, which may be that of a variable; NULL if none is close. */
const char *setting_suggest(struct slice name);

/* Give the setting the value that @text stands for; @error does not say where it came from.
 * STATUS_INVALID, with nothing changed. */
MUST_USE enum status setting_set(const struct setting *setting, struct options *options,
                                 const char *text, struct error *error);

/* Release the value, if it has memory. */
void setting_clear(const struct setting *setting, struct options *options);

#endif

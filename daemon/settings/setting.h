/* The daemon's settings: a table with the name, kind, bounds, default and help text of each, and
 * the single function that parses a setting's value from text.
 *
 * The flag --data-dir, the variable HOLDFAST_DATA_DIR and the file's key data-dir are one setting.
 * Settings are parsed once, before threads start. */
#ifndef HOLDFAST_DAEMON_SETTING_H
#define HOLDFAST_DAEMON_SETTING_H

#include <stddef.h>

#include "base/core/slice.h"
#include "daemon/settings/options.h"

#define SETTINGS_MAX           64u /* Upper bound on the number of settings. */
#define SETTING_PREFIX         "HOLDFAST_"
#define SETTING_VARIABLE_BYTES 64

/* Describes the syntax of values, for --help and docs/settings.md. */
#define SETTING_SYNTAX                                                                             \
    "A TIME is a duration such as 150ms, 30s, 5m, 2h, 7d or 1h30m. A plain number\n"               \
    "means seconds, except milliseconds for --election-timeout, --heartbeat and\n"                 \
    "--slow-request, and days for --archive-retention. A SIZE is a number of bytes,\n"             \
    "or a value such as 512K, 64M, 10G or 1T (powers of 1024; MB and MiB mean M).\n"               \
    "Separate list items with commas or spaces. A switch accepts true, false, yes,\n"              \
    "no, on or off. Relative paths start at the working directory of holdfastd.\n"

enum setting_kind {
    SETTING_TEXT,
    SETTING_WORD, /* Converted to lower case. */
    SETTING_PATH, /* Converted to an absolute path. */
    SETTING_NAME,
    SETTING_ADDRESS,
    SETTING_NODES, /* A list of NAME=HOST:PORT; see raft/model/initial_cluster.h. */
    SETTING_DSN,   /* A Sentry DSN. An empty value unsets it. */
    SETTING_URLS,  /* A list of members' API URLs. */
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
    size_t offset;        /* The offset of the value's field in struct options. */
    const char *fallback; /* The default, as text; NULL if there is none. */
    uint64_t least;       /* The minimum; for SETTING_ADDRESS, the default port. */
    uint64_t most;
    /* For SETTING_DURATION: the unit of the stored value, and of a number given without a unit. */
    uint64_t unit_ms;
    const char *placeholder;
    const char *help;
};

/* Returns the setting at index @i, or NULL if @i is past the end of the table. */
const struct setting *setting_at(size_t i);

/* The title of the group that begins with @setting, or NULL if @setting does not begin a group. */
const char *setting_group_title(const struct setting *setting);

/* Write the environment variable for @name, such as HOLDFAST_DATA_DIR for data-dir, to
 * @variable. Returns @variable. */
const char *setting_variable(const char *name, char variable[SETTING_VARIABLE_BYTES]);

/* Find a setting by name, ignoring case and treating "_" as "-". Returns NULL if there is none. */
const struct setting *setting_find(struct slice name);
/* The setting name closest to @name (possibly an environment variable); NULL if none is close. */
const char *setting_suggest(struct slice name);

/* Parse @text and store it as the setting's value. On STATUS_INVALID, the value is unchanged,
 * and @error does not name the flag, variable or file that @text came from. */
MUST_USE enum status setting_set(const struct setting *setting, struct options *options,
                                 const char *text, struct error *error);

/* Free the setting's value, if it is a string. */
void setting_clear(const struct setting *setting, struct options *options);

#endif

/* What the rules of ownership must give for one chat: a session, one item of each form of key
 * (storage/schema/session_item_key.h), a lane of tasks that never start, and two users.
 *
 * The model follows the log, at the base level and above it. It treats a purge as one change, so it
 * stops judging a chat that gets a command while a purge may be half done. */
#ifndef HOLDFAST_TESTS_SIM_CHAT_MODEL_H
#define HOLDFAST_TESTS_SIM_CHAT_MODEL_H

#include "storage/schema/command.h"
#include "storage/schema/session_item_key.h"

#define CHAT_USERS 2U
#define CHAT_TASKS 6U

/* The names of a chat's objects end with their numbers: a task's from 0, and a user's from 1, as
 * the user 0 is none. An item's value is one digit. */

struct sim;

struct chat_item {
    bool is_stored;
    unsigned user;
    uint8_t value;
    uint64_t written_ms;
    uint64_t revision;
    bool is_doomed; /* Its session has ended, and the purge has not run yet. */
};

struct chat_task {
    uint64_t position; /* In the lane, from 1; 0: the task does not exist. */
    unsigned user;
};

struct chat {
    bool is_unknown;
    bool is_unsettled; /* Maintenance may not have done yet what the model has. */
    bool is_stored;    /* The session, even if it has expired. */
    unsigned user;
    uint64_t created_ms;
    uint64_t expires_ms;       /* 0: never. */
    uint64_t deleted_until_ms; /* Until then, its id cannot be used again. */
    bool is_transferring;
    bool is_erasing[CHAT_USERS + 1];
    uint64_t last_position;
    struct chat_item items[SESSION_ITEM_KEY_FORMS];
    struct chat_task tasks[CHAT_TASKS];
};

/* The log entry that is being executed. */
struct chat_entry {
    struct sim *sim;
    uint64_t time_ms;
    bool has_rules; /* Its feature level has them. */
};

/* Compare the @result of a command on @chat with the model, and advance the model. */
void chat_model_execute(struct chat *chat, const struct chat_entry *entry,
                        const struct command *command, struct slice result);

/* A step of maintenance was executed. @is_last: nothing is due any more. @is_ordered: it has also
 * done all expiries before any purge. */
void chat_model_maintain(struct chat *chat, const struct chat_entry *entry, bool is_last,
                         bool is_ordered);

#endif

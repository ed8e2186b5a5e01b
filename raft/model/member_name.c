#include "raft/model/member_name.h"

#include <pthread.h>

#include "base/core/check.h"
#include "base/text/hex.h"

/* Enough for the current members and recently removed ones. */
#define MAX_NAMES (4u * LIMIT_MEMBERS)

_Static_assert(MEMBER_NAME_BYTES >= HEX_NUMBER_BYTES, "an id fits in the place of a name");

struct name {
    uint64_t id; /* 0 if the slot is unused. */
    char text[MEMBER_NAME_BYTES];
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct name names[MAX_NAMES];
static unsigned next_name; /* The next slot to use, modulo MAX_NAMES; overwrites the oldest. */

/* Return the slot of @id, or NULL. The caller must hold the mutex. */
static struct name *find(uint64_t id)
{
    for (unsigned i = 0; i < MAX_NAMES; i++) {
        if (names[i].id == id) {
            return &names[i];
        }
    }
    return NULL;
}

void member_name_set(uint64_t id, struct slice name)
{
    struct name *known;

    if (id == 0 || name.size == 0 || name.size >= MEMBER_NAME_BYTES) {
        /* The name is not known yet, or is too long for this version. Logs then show the id. */
        return;
    }
    CHECK(pthread_mutex_lock(&mutex) == 0);
    known = find(id);
    if (known == NULL) {
        known = &names[next_name++ % MAX_NAMES];
    }
    known->id = id;
    memcpy(known->text, name.data, name.size);
    known->text[name.size] = '\0';
    CHECK(pthread_mutex_unlock(&mutex) == 0);
}

const char *member_name(uint64_t id, char text[MEMBER_NAME_BYTES])
{
    const struct name *known;

    CHECK(pthread_mutex_lock(&mutex) == 0);
    known = id == 0 ? NULL : find(id);
    if (known != NULL) {
        memcpy(text, known->text, sizeof known->text);
    }
    CHECK(pthread_mutex_unlock(&mutex) == 0);
    if (known == NULL) {
        hex_number(id, text);
    }
    return text;
}

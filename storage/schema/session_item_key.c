#include "storage/schema/session_item_key.h"

#include <string.h>

#include "base/core/check.h"
#include "base/text/grammar.h"

#define ROOT(text)                                                                                 \
    {                                                                                              \
        (const uint8_t *)(text), sizeof(text) - 1                                                  \
    }

/* A key is ROOT + ID + "/" + anything, or with @ends_with_id just ROOT + ID.
 *
 * Execution depends on this table, so it never changes. The chats of the client libraries have
 * stored items under the last three forms since 0.9.0. All other code uses the first. */
static const struct form {
    struct slice root;
    bool ends_with_id;
} forms[SESSION_ITEM_KEY_FORMS] = {
    {ROOT("@session/"), false},
    {ROOT("ai-answers/"), false},
    {ROOT("lg-py/t/ai-chat."), false},
    {ROOT("lg-py/threads/ai-chat."), true},
};

static struct slice id_in(const struct form *form, struct slice key)
{
    const struct slice rest = slice_from(key, form->root.size);
    const uint8_t *slash = memchr(rest.data, '/', rest.size);
    const struct slice id = slash == NULL ? rest : slice_of(rest.data, (size_t)(slash - rest.data));

    return (slash == NULL) == form->ends_with_id && grammar_is_id(id) ? id : slice_of(NULL, 0);
}

struct slice session_item_key_owner(struct slice key)
{
    for (const struct form *form = forms; form < forms + SESSION_ITEM_KEY_FORMS; form++) {
        /* Comparing the first byte saves a call for most keys. */
        if (key.size > form->root.size && key.data[0] == form->root.data[0] &&
            slice_starts_with(key, form->root)) {
            return id_in(form, key);
        }
    }
    return slice_of(NULL, 0);
}

struct slice session_item_key_prefix(unsigned form, struct slice id,
                                     uint8_t text[LIMIT_ITEM_KEY_BYTES])
{
    CHECK(form < SESSION_ITEM_KEY_FORMS);
    CHECK(id.size > 0 && id.size <= LIMIT_ID_BYTES);

    const struct slice root = forms[form].root;

    memcpy(text, root.data, root.size);
    memcpy(text + root.size, id.data, id.size);
    text[root.size + id.size] = '/';
    return slice_of(text, root.size + id.size + (forms[form].ends_with_id ? 0 : 1));
}

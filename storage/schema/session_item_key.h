/* The item keys that name a session, such as @session/ID/notes.
 *
 * The key alone says that an item belongs to a session; no record or index does. Pure functions,
 * callable from any thread. */
#ifndef HOLDFAST_STORAGE_SESSION_ITEM_KEY_H
#define HOLDFAST_STORAGE_SESSION_ITEM_KEY_H

#include "base/core/limits.h"
#include "base/core/slice.h"

/* The forms of such keys are numbered from 0, in the order in which their keys sort. */
#define SESSION_ITEM_KEY_FORMS 4U

/* The id of the session that @key names, borrowed from @key. Empty if @key has none of the forms,
 * or if the text in the place of the id is not a valid id. */
struct slice session_item_key_owner(struct slice key);

/* The prefix of all keys of @form that name the session @id, stored in @text. Keys of other
 * sessions can have it too, so check each key with session_item_key_owner(). @id must be valid. */
struct slice session_item_key_prefix(unsigned form, struct slice id,
                                     uint8_t text[LIMIT_ITEM_KEY_BYTES]);

#endif

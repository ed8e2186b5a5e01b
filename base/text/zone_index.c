/* tzdata.zi is zic(8) input: "Z NAME ..." begins a zone, and "L TARGET NAME" is a link. */
#include "base/text/zone_index.h"

#include <strings.h>

/* Maximum number of links to follow, as a link may lead to another link. */
#define MAX_LINKS 8

static bool find_line(struct slice index, struct slice name, struct slice *spelled,
                      struct slice *target)
{
    while (index.size > 0 && name.size > 0) {
        struct slice line = slice_take_until(&index, '\n');
        bool is_link = slice_starts_with(line, slice_of_string("L "));

        if (!is_link && !slice_starts_with(line, slice_of_string("Z "))) {
            continue;
        }
        line = slice_from(line, 2);
        *target = slice_take_until(&line, ' ');
        *spelled = is_link ? slice_take_until(&line, ' ') : *target;
        if (spelled->size == name.size &&
            strncasecmp((const char *)spelled->data, (const char *)name.data, name.size) == 0) {
            return true;
        }
    }
    return false;
}

bool zone_index_find(struct slice index, struct slice name, struct slice *spelled,
                     struct slice *target)
{
    struct slice link;

    if (!find_line(index, name, spelled, target)) {
        return false;
    }
    link = *spelled;
    for (unsigned i = 0; i < MAX_LINKS && !slice_equals(link, *target); i++) {
        if (!find_line(index, *target, &link, target)) {
            return false;
        }
    }
    return true;
}

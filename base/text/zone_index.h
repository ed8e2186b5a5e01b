/* The names of all time zones, from the file tzdata.zi. It also lists the old names whose files
 * Debian 13 has moved to the package tzdata-legacy, and which browsers still report. Pure. */
#ifndef HOLDFAST_BASE_ZONE_INDEX_H
#define HOLDFAST_BASE_ZONE_INDEX_H

#include "base/core/slice.h"

#define ZONE_INDEX_FILE "tzdata.zi"

/* Find @name, in any case, in the bytes of that file. @spelled gets the name as it is written
 * there, and @target the zone that it is a link to, or the same. Both borrow from @index. */
bool zone_index_find(struct slice index, struct slice name, struct slice *spelled,
                     struct slice *target);

#endif

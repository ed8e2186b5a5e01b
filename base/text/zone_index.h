/* Looks up time zone names in the file tzdata.zi. That file also lists obsolete names, which
 * browsers still report, but whose zone files Debian 13 has moved to the package tzdata-legacy.
 * Pure. */
#ifndef HOLDFAST_BASE_ZONE_INDEX_H
#define HOLDFAST_BASE_ZONE_INDEX_H

#include "base/core/slice.h"

#define ZONE_INDEX_FILE "tzdata.zi"

/* Look up @name, ignoring case, in @index, the contents of tzdata.zi. Sets @spelled to the name
 * as written there, and @target to the zone it links to (itself if no link). Both point into
 * @index. */
bool zone_index_find(struct slice index, struct slice name, struct slice *spelled,
                     struct slice *target);

#endif

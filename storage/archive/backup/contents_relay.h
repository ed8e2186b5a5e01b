/* Relaying a full backup from the node whose local archive has it. For contents.c. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_CONTENTS_RELAY_H
#define HOLDFAST_STORAGE_ARCHIVE_CONTENTS_RELAY_H

#include "storage/archive/backup/contents.h"

/* As contents_send(), for a source with an api_address. */
MUST_USE enum status contents_relay(const struct contents_options *options,
                                    const struct contents_source *source,
                                    const struct image_receiver *receiver, struct error *error);

#endif

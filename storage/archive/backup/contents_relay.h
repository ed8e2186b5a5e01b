/* Relays a full backup from the node whose local archive has it. Used only by contents.c. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_CONTENTS_RELAY_H
#define HOLDFAST_STORAGE_ARCHIVE_CONTENTS_RELAY_H

#include "storage/archive/backup/contents.h"

/* Like contents_send(), for a @source on another node (api_address is set). */
MUST_USE enum status contents_relay(const struct contents_options *options,
                                    const struct contents_source *source,
                                    const struct image_receiver *receiver, struct error *error);

#endif

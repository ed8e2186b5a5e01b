#include "raft/node/disk_room.h"

static void track_peak(struct disk_room *room, const struct disk_usage *usage)
{
    const struct disk_usage *last = &room->last;

    if (last->file_bytes == 0) {
        /* First measurement: count all free pages, since data may have been deleted earlier. */
        room->peak_bytes = usage->file_bytes;
    } else if (usage->used_bytes > last->used_bytes && usage->file_bytes > last->file_bytes) {
        room->grown_bytes += usage->file_bytes - last->file_bytes;
    }
    /* Reset peak_bytes when the state reaches it, or when the file keeps growing despite its freed
     * pages. Those pages may be unusable, because large values need consecutive ones. */
    if (usage->used_bytes >= room->peak_bytes || room->grown_bytes > room->floor_bytes / 4) {
        room->peak_bytes = usage->used_bytes;
        room->grown_bytes = 0;
    }
    room->last = *usage;
}

bool disk_room_update(struct disk_room *room, const struct disk_usage *usage)
{
    uint64_t least_bytes = room->floor_bytes / 16;
    uint64_t margin_bytes = room->has_room ? 0 : least_bytes; /* Prevents flapping. */
    uint64_t unused_bytes = usage->file_bytes - usage->used_bytes;

    track_peak(room, usage);
    room->has_room = room->peak_bytes - usage->used_bytes >= least_bytes + margin_bytes &&
                     usage->free_bytes >= room->floor_bytes / 4 + margin_bytes &&
                     usage->free_bytes + unused_bytes >= room->floor_bytes / 8 * 5 + margin_bytes;
    return room->has_room;
}

#include "tools/compare/wan/line.h"

#include <stdlib.h>
#include <string.h>

#include "base/core/memory.h"

#define BUFFER_NS 50000000u

uint64_t line_room_ns(const struct line *line)
{
    return line->busy_until_ns > BUFFER_NS ? line->busy_until_ns - BUFFER_NS : 0;
}

void line_send(struct line *line, struct queue *pieces, struct slice data, uint64_t now_ns)
{
    struct line_piece *piece = memory_new(sizeof *piece + data.size);
    double delay_ms = line->delay_ms + line->jitter_ms * drand48();

    if (line->busy_until_ns < now_ns) {
        line->busy_until_ns = now_ns;
    }
    if (line->mbit_per_s > 0) {
        line->busy_until_ns += (uint64_t)((double)data.size * 8e3 / line->mbit_per_s);
    }
    line->carried_bytes += data.size;

    piece->due_ns = line->busy_until_ns + (uint64_t)(delay_ms * 1e6);
    piece->size = data.size;
    memcpy(piece->data, data.data, data.size);
    queue_push(pieces, &piece->link);
}

bool line_is_due(uint64_t time_ns, uint64_t now_ns, uint64_t *wake_ns)
{
    if (time_ns > now_ns && time_ns < *wake_ns) {
        *wake_ns = time_ns;
    }
    return time_ns <= now_ns;
}

const struct line_piece *line_arrived(const struct queue *pieces, uint64_t now_ns,
                                      uint64_t *wake_ns)
{
    const struct line_piece *piece;

    if (queue_is_empty(pieces)) {
        return NULL;
    }
    piece = CONTAINER_OF(queue_first(pieces), struct line_piece, link);
    return line_is_due(piece->due_ns, now_ns, wake_ns) ? piece : NULL;
}

void line_remove_first(struct queue *pieces)
{
    CHECK(!queue_is_empty(pieces));
    free(CONTAINER_OF(queue_pop(pieces), struct line_piece, link));
}

#include "raft/seam/allocator.h"

#include <stdlib.h>

#include <raft.h>

#include "base/core/memory.h"

static void *on_malloc(void *data, size_t size)
{
    (void)data;
    return memory_new(size);
}

static void on_free(void *data, void *block)
{
    (void)data;
    free(block);
}

static void *on_calloc(void *data, size_t count, size_t size)
{
    (void)data;
    return memory_new_zeroed(count, size);
}

static void *on_realloc(void *data, void *block, size_t size)
{
    (void)data;
    return memory_resize(block, size == 0 ? 1 : size);
}

static void *on_aligned_alloc(void *data, size_t alignment, size_t size)
{
    (void)data;
    return memory_new_aligned(alignment, size);
}

static void on_aligned_free(void *data, size_t alignment, void *block)
{
    (void)alignment;
    on_free(data, block);
}

void allocator_install(void)
{
    static struct raft_heap heap = {
        .malloc = on_malloc,
        .free = on_free,
        .calloc = on_calloc,
        .realloc = on_realloc,
        .aligned_alloc = on_aligned_alloc,
        .aligned_free = on_aligned_free,
    };

    raft_heap_set(&heap);
}

/* An intrusive min-heap that supports removing any element.
 *
 * The node is embedded in the element, so nothing is allocated. Adding is O(1), and removing is
 * amortized O(log n). Not thread-safe. */
#ifndef HOLDFAST_BASE_HEAP_H
#define HOLDFAST_BASE_HEAP_H

#include <stddef.h>
#include <stdint.h>

struct heap_node {
    uint64_t key; /* Set by heap_add(). */
    /* Private. */
    struct heap_node *child; /* First child. */
    struct heap_node *next;  /* Next sibling. */
    struct heap_node *prev;  /* Previous sibling, or the parent if this is the first child. */
};

/* A zeroed struct is an empty heap. */
struct heap {
    struct heap_node *first; /* The node with the smallest key; NULL if empty. Read only. */
};

void heap_add(struct heap *heap, struct heap_node *node, uint64_t key);

/* @node must be in @heap. */
void heap_remove(struct heap *heap, struct heap_node *node);

#endif

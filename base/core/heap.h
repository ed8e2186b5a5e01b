/* An intrusive heap: the element with the smallest key comes first, any other can leave at any
 * time.
 *
 * The node lives inside the element, so nothing is allocated. Adding takes the same time whatever
 * the heap holds; removing takes the logarithm of that on average. One thread at a time. */
#ifndef HOLDFAST_BASE_HEAP_H
#define HOLDFAST_BASE_HEAP_H

#include <stddef.h>
#include <stdint.h>

struct heap_node {
    uint64_t key; /* Set by heap_add(). */
    /* Private. */
    struct heap_node *child; /* The first one. */
    struct heap_node *next;  /* Of the same parent. */
    struct heap_node *prev;  /* Of the same parent; of the first child: the parent. */
};

/* Zeroed, it is empty. */
struct heap {
    struct heap_node *first; /* The smallest key, or NULL. Read only. */
};

void heap_add(struct heap *heap, struct heap_node *node, uint64_t key);

/* @node is in @heap. */
void heap_remove(struct heap *heap, struct heap_node *node);

#endif

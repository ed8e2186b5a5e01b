/* A pairing heap (Fredman, Sedgewick, Sleator, Tarjan: "The pairing heap", 1986): a tree in which
 * no node has a smaller key than its parent. */
#include "base/core/heap.h"

/* Merge two trees: the root with the larger key becomes a child of the other root. */
static struct heap_node *join(struct heap_node *a, struct heap_node *b)
{
    struct heap_node *parent = b->key < a->key ? b : a;
    struct heap_node *child = parent == a ? b : a;

    child->prev = parent;
    child->next = parent->child;
    if (child->next != NULL) {
        child->next->prev = child;
    }
    parent->child = child;
    return parent;
}

/* Merge @first and its later siblings into one tree; NULL if @first is NULL. Merging in pairs
 * first, and then merging the pairs, keeps the amortized cost of removal low. */
static struct heap_node *join_all(struct heap_node *first)
{
    struct heap_node *pairs = NULL;
    struct heap_node *root;

    while (first != NULL) {
        struct heap_node *pair = first;
        struct heap_node *second = first->next;

        first = second == NULL ? NULL : second->next;
        if (second != NULL) {
            pair = join(pair, second);
        }
        pair->next = pairs;
        pairs = pair;
    }
    root = pairs;
    while (root != NULL && root->next != NULL) {
        struct heap_node *second = root->next;
        struct heap_node *rest = second->next;

        root = join(root, second);
        root->next = rest;
    }
    return root;
}

void heap_add(struct heap *heap, struct heap_node *node, uint64_t key)
{
    *node = (struct heap_node){.key = key};
    heap->first = heap->first == NULL ? node : join(heap->first, node);
}

void heap_remove(struct heap *heap, struct heap_node *node)
{
    struct heap_node *rest = join_all(node->child);

    if (node == heap->first) {
        heap->first = rest;
        return;
    }
    if (node->prev->child == node) {
        node->prev->child = node->next;
    } else {
        node->prev->next = node->next;
    }
    if (node->next != NULL) {
        node->next->prev = node->prev;
    }
    if (rest != NULL) {
        heap->first = join(heap->first, rest);
    }
}

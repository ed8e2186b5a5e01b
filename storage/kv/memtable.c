/* Nodes are published from the lowest level up with release stores, so a reader that meets a node
 * sees it whole. A version is pushed in front of the older ones of its node; readers skip those
 * that are newer than the sequence they look with, so a version that is still being filled in, or
 * was taken back, is never looked at. */
#include "storage/kv/memtable.h"

#include <endian.h>
#include <stdatomic.h>
#include <stdlib.h>

#define XXH_INLINE_ALL /* Keys are short: the call would cost as much as the hash. */
#include <xxhash.h>

#include "base/core/check.h"
#include "base/core/memory.h"

#define MAX_HEIGHT  12 /* Four to the power of it is far more than a table holds. */
#define BLOCK_BYTES (256u << 10)
/* A table that has grown so far takes large pages. */
#define LARGE_FROM_BYTES (1u << 20)
#define ALIGNMENT        8u
#define CACHE_LINE_BYTES 64u
#define FIRST_SLOTS      128u /* A power of two. */
#define MANY_SLOTS       (1u << 17) /* From here on, the hash table grows in smaller steps. */
#define FINGERS          64u
#define MOST_UNSORTED    32u /* More than a processor fetches from memory at a time. */

struct version {
    struct version *older; /* Never changes. */
    uint64_t sequence;
    size_t size;
    bool is_deletion;
    uint8_t bytes[];
};

struct memtable_node {
    _Atomic(struct version *) newest; /* NULL after all was taken back. */
    uint16_t key_size;
    uint8_t height;
    /* The key is behind the last link. */
    _Atomic(struct memtable_node *) next[];
};

struct block {
    struct block *older;
    bool is_large_page;
    uint8_t bytes[] __attribute__((aligned(ALIGNMENT)));
};

/* Of the hash table: linear probing, at most three quarters full. */
struct slot {
    uint64_t hash;
    _Atomic(struct memtable_node *) node; /* NULL: free. Set once, after the hash. */
};

/* When it grows, a copy takes its place. Readers may go on with the old one, which has all keys of
 * their sequence. */
struct hash_table {
    struct hash_table *older;
    size_t n_slots; /* A power of two. */
    struct slot slots[];
};

/* The last nodes up to one that was linked, on each level: where to look for a key behind it. */
struct finger {
    struct memtable_node *path[MAX_HEIGHT]; /* NULL: there is none yet. */
};

/* A node that is in the hash table, and not yet in the list. */
struct unsorted {
    struct memtable_node *node;
    struct finger *finger;
};

struct memtable {
    atomic_uint references;
    struct block *blocks;
    uint8_t *free;
    size_t n_free;
    size_t bytes;
    size_t keys;
    size_t successors;
    uint64_t random;
    struct memtable_node *head; /* Without a key, MAX_HEIGHT high. */
    _Atomic(struct hash_table *) hashed;
    struct finger fingers[2][FINGERS]; /* For records, and for deletions. */
    struct unsorted unsorted[MOST_UNSORTED];
    unsigned n_unsorted;
};

/* --- Memory --- */

/* A block with at least @size bytes. */
static void add_block(struct memtable *table, size_t size)
{
    bool is_large_page = table->bytes >= LARGE_FROM_BYTES && size <= BLOCK_BYTES;
    size_t whole = MEMORY_LARGE_PAGE_BYTES;
    struct block *block;

    if (is_large_page) {
        block = memory_new_large_page();
    } else {
        whole = sizeof *block + (size > BLOCK_BYTES ? size : BLOCK_BYTES);
        block = memory_new(whole);
    }
    block->older = table->blocks;
    block->is_large_page = is_large_page;
    table->blocks = block;
    table->free = block->bytes;
    table->n_free = whole - sizeof *block;
    table->bytes += whole;
}

static void *take(struct memtable *table, size_t size)
{
    size_t rounded = (size + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
    void *taken;

    if (rounded > table->n_free) {
        add_block(table, rounded);
    }
    taken = table->free;
    table->free += rounded;
    table->n_free -= rounded;
    return taken;
}

static struct memtable_node *make_node(struct memtable *table, struct slice key, unsigned height)
{
    struct memtable_node *node;

    node = take(table, sizeof *node + height * sizeof node->next[0] + key.size);
    atomic_init(&node->newest, NULL);
    node->key_size = (uint16_t)key.size;
    node->height = (uint8_t)height;
    for (unsigned i = 0; i < height; i++) {
        atomic_init(&node->next[i], NULL);
    }
    if (key.size > 0) {
        memcpy(&node->next[height], key.data, key.size);
    }
    return node;
}

static struct hash_table *new_hash_table(struct memtable *table, size_t n_slots)
{
    size_t size = sizeof(struct hash_table) + n_slots * sizeof(struct slot);
    struct hash_table *hashed = memory_new_zeroed(1, size);

    hashed->n_slots = n_slots;
    table->bytes += size;
    return hashed;
}

struct memtable *memtable_new(void)
{
    struct memtable *table = memory_new_zeroed(1, sizeof *table);

    atomic_init(&table->references, 1);
    table->random = 0x9e3779b97f4a7c15u; /* Any but 0. */
    table->head = make_node(table, slice_of(NULL, 0), MAX_HEIGHT);
    atomic_init(&table->hashed, new_hash_table(table, FIRST_SLOTS));
    return table;
}

struct memtable *memtable_ref(struct memtable *table)
{
    atomic_fetch_add_explicit(&table->references, 1, memory_order_relaxed);
    return table;
}

void memtable_unref(struct memtable *table)
{
    struct hash_table *hashed;
    struct block *block;

    if (atomic_fetch_sub_explicit(&table->references, 1, memory_order_acq_rel) > 1) {
        return;
    }
    while ((block = table->blocks) != NULL) {
        table->blocks = block->older;
        if (block->is_large_page) {
            memory_free_large_page(block);
        } else {
            free(block);
        }
    }
    while ((hashed = table->hashed) != NULL) {
        table->hashed = hashed->older;
        free(hashed);
    }
    free(table);
}

size_t memtable_bytes(const struct memtable *table)
{
    return table->bytes - table->n_free;
}

size_t memtable_keys(const struct memtable *table)
{
    return table->keys;
}

size_t memtable_successors(const struct memtable *table)
{
    return table->successors;
}

/* --- Finding --- */

struct slice memtable_key(const struct memtable_node *node)
{
    return slice_of(&node->next[node->height], node->key_size);
}

static struct memtable_node *next_at(struct memtable_node *node, unsigned level)
{
    return atomic_load_explicit(&node->next[level], memory_order_acquire);
}

static inline uint64_t word_at(const uint8_t *bytes)
{
    uint64_t word;

    memcpy(&word, bytes, sizeof word);
    return be64toh(word);
}

/* Most keys differ within a few words, for which a call of memcmp() is not worth it. */
static inline bool is_before(const struct memtable_node *node, struct slice key)
{
    struct slice own;
    size_t shorter;
    size_t last;

    if (node == NULL) {
        return false;
    }
    own = memtable_key(node);
    shorter = own.size < key.size ? own.size : key.size;
    if (shorter < sizeof(uint64_t)) {
        return slice_compare(own, key) < 0;
    }
    last = shorter - sizeof(uint64_t); /* That word may overlap the one before it. */
    for (size_t at = 0; at < last; at += sizeof(uint64_t)) {
        if (word_at(own.data + at) != word_at(key.data + at)) {
            return word_at(own.data + at) < word_at(key.data + at);
        }
    }
    if (word_at(own.data + last) != word_at(key.data + last)) {
        return word_at(own.data + last) < word_at(key.data + last);
    }
    return own.size < key.size;
}

/* A search for the place of a key, which goes one node at a time. */
struct search {
    struct slice key;
    unsigned level;
    /* From that level up: the last node before the key, maybe the head. */
    struct memtable_node *path[MAX_HEIGHT];
    /* To be looked at next; in the end, the first one at or after the key, or NULL. The writer may
     * link another node behind path[0] at any time, so what follows that later may not be this. */
    struct memtable_node *next;
};

static void search_begin(struct search *search, struct memtable *table, struct slice key)
{
    search->key = key;
    search->level = MAX_HEIGHT - 1;
    search->path[search->level] = table->head;
    search->next = next_at(table->head, search->level);
}

/* False: the place is found. */
static inline bool search_step(struct search *search)
{
    struct memtable_node *seen = search->next;

    if (is_before(seen, search->key)) {
        search->path[search->level] = seen;
        search->next = next_at(seen, search->level);
        return true;
    }
    while (search->next == seen && search->level > 0) {
        search->level--;
        search->path[search->level] = search->path[search->level + 1];
        search->next = next_at(search->path[search->level], search->level);
    }
    return search->next != seen;
}

static void find(struct search *search, struct memtable *table, struct slice key)
{
    search_begin(search, table, key);
    while (search_step(search)) {
    }
}

struct memtable_node *memtable_seek(struct memtable *table, struct slice key)
{
    struct search search;

    find(&search, table, key);
    return search.next;
}

struct memtable_node *memtable_seek_before(struct memtable *table, struct slice key)
{
    struct search search;

    find(&search, table, key);
    return search.path[0] == table->head ? NULL : search.path[0];
}

struct memtable_node *memtable_next(struct memtable_node *node)
{
    return next_at(node, 0);
}

enum memtable_found memtable_look(const struct memtable_node *node, uint64_t sequence,
                                  struct slice *bytes)
{
    const struct version *version = atomic_load_explicit(&node->newest, memory_order_acquire);

    while (version != NULL && version->sequence > sequence) {
        version = version->older;
    }
    if (version == NULL) {
        return MEMTABLE_NOTHING;
    }
    if (version->is_deletion) {
        return MEMTABLE_DELETED;
    }
    *bytes = slice_of(version->bytes, version->size);
    return MEMTABLE_RECORD;
}

/* --- The hash table --- */

static uint64_t hash_of(struct slice key)
{
    return XXH3_64bits(key.data, key.size);
}

static struct memtable_node *node_in(const struct slot *slot)
{
    return atomic_load_explicit(&slot->node, memory_order_acquire);
}

static struct memtable_node *find_hashed(const struct memtable *table, struct slice key,
                                         uint64_t hash)
{
    const struct hash_table *hashed = atomic_load_explicit(&table->hashed, memory_order_acquire);
    size_t mask = hashed->n_slots - 1;
    struct memtable_node *node;

    for (size_t i = hash & mask; (node = node_in(&hashed->slots[i])) != NULL; i = (i + 1) & mask) {
        if (hashed->slots[i].hash == hash && slice_equals(memtable_key(node), key)) {
            break;
        }
    }
    return node;
}

static void add_hashed(struct hash_table *hashed, struct memtable_node *node, uint64_t hash)
{
    size_t mask = hashed->n_slots - 1;
    size_t i = hash & mask;

    while (node_in(&hashed->slots[i]) != NULL) {
        i = (i + 1) & mask;
    }
    hashed->slots[i].hash = hash;
    atomic_store_explicit(&hashed->slots[i].node, node, memory_order_release);
}

/* The hash table, with room for one more key. */
static struct hash_table *make_room(struct memtable *table)
{
    struct hash_table *old = atomic_load_explicit(&table->hashed, memory_order_relaxed);
    struct hash_table *grown;

    if (4 * (table->keys + 1) <= 3 * old->n_slots) {
        return old;
    }
    grown = new_hash_table(table, (old->n_slots < MANY_SLOTS ? 4 : 2) * old->n_slots);
    grown->older = old;
    for (size_t i = 0; i < old->n_slots; i++) {
        if (node_in(&old->slots[i]) != NULL) {
            add_hashed(grown, node_in(&old->slots[i]), old->slots[i].hash);
        }
    }
    atomic_store_explicit(&table->hashed, grown, memory_order_release);
    return grown;
}

enum memtable_found memtable_get(struct memtable *table, struct slice key, uint64_t sequence,
                                 struct slice *bytes)
{
    const struct memtable_node *node = find_hashed(table, key, hash_of(key));

    return node == NULL ? MEMTABLE_NOTHING : memtable_look(node, sequence, bytes);
}

/* --- Writing --- */

/* xorshift64: G. Marsaglia, "Xorshift RNGs", 2003. */
static uint64_t draw_bits(struct memtable *table)
{
    table->random ^= table->random << 13;
    table->random ^= table->random >> 7;
    table->random ^= table->random << 17;
    return table->random >> 8;
}

struct memtable_node *memtable_draw(struct memtable *table)
{
    const struct hash_table *hashed = atomic_load_explicit(&table->hashed, memory_order_relaxed);
    struct memtable_node *node = NULL;

    CHECK(table->keys > 0);
    while (node == NULL) {
        node = node_in(&hashed->slots[draw_bits(table) & (hashed->n_slots - 1)]);
    }
    return node;
}

/* Each level holds a quarter of the one below. */
static unsigned draw_height(struct memtable *table)
{
    unsigned height = 1;

    for (uint64_t bits = draw_bits(table); height < MAX_HEIGHT && (bits & 3) == 0; bits >>= 2) {
        height++;
    }
    return height;
}

/* Most records come in the order of their keys, each kind for itself: changes, tasks, times. Keys
 * of a kind have the same first byte and size; an index has one more byte that tells which. A queue
 * gets records at one end and loses them at the other, so deletions have fingers of their own. */
static struct finger *finger_of(struct memtable *table, struct slice key, bool is_deletion)
{
    size_t index = key.size > 9 ? key.data[9] : 0;

    return &table->fingers[is_deletion][(7 * (size_t)key.data[0] + 3 * key.size + index) % FINGERS];
}

/* Is @key the number after @before, with the same bytes in front? */
static bool is_successor(struct slice before, struct slice key)
{
    size_t last = key.size - 1;

    return before.size == key.size && before.data[last] + 1 == key.data[last] &&
           memcmp(before.data, key.data, last) == 0;
}

/* Put @node into the list. On each level, its place is behind the node of @finger, which moves on
 * to it. */
static void link_node(struct memtable_node *node, struct finger *finger)
{
    for (unsigned level = 0; level < node->height; level++) {
        struct memtable_node *before = finger->path[level];

        while (is_before(next_at(before, level), memtable_key(node))) {
            before = next_at(before, level);
        }
        atomic_store_explicit(&node->next[level], next_at(before, level), memory_order_relaxed);
        atomic_store_explicit(&before->next[level], node, memory_order_release);
        finger->path[level] = node;
    }
}

/* A search waits for memory at nearly every node. So the searches take turns, and each asks for its
 * next node before the others take their steps. */
static void find_together(struct search searches[], unsigned n)
{
    struct search *open[MOST_UNSORTED];

    for (unsigned i = 0; i < n; i++) {
        open[i] = &searches[i];
    }
    while (n > 0) {
        unsigned n_open = 0;

        for (unsigned i = 0; i < n; i++) {
            if (!search_step(open[i])) {
                continue;
            }
            if (open[i]->next != NULL) {
                __builtin_prefetch(open[i]->next);
                __builtin_prefetch((const uint8_t *)open[i]->next + CACHE_LINE_BYTES);
            }
            open[n_open++] = open[i];
        }
        n = n_open;
    }
}

void memtable_sort(struct memtable *table)
{
    struct search searches[MOST_UNSORTED];
    unsigned n = table->n_unsorted;

    for (unsigned i = 0; i < n; i++) {
        search_begin(&searches[i], table, memtable_key(table->unsorted[i].node));
    }
    find_together(searches, n);
    for (unsigned i = 0; i < n; i++) {
        struct finger *finger = table->unsorted[i].finger;

        memcpy(finger->path, searches[i].path, sizeof finger->path);
        link_node(table->unsorted[i].node, finger);
    }
    table->n_unsorted = 0;
}

void memtable_sort_for(struct memtable *table, struct slice prefix)
{
    for (unsigned i = 0; i < table->n_unsorted; i++) {
        if (slice_starts_with(memtable_key(table->unsorted[i].node), prefix)) {
            memtable_sort(table);
            return;
        }
    }
}

static struct memtable_node *find_or_add(struct memtable *table, struct slice key, bool is_deletion)
{
    uint64_t hash = hash_of(key);
    struct memtable_node *node = find_hashed(table, key, hash);
    struct finger *finger;

    if (node != NULL) {
        return node;
    }
    node = make_node(table, key, draw_height(table));
    add_hashed(make_room(table), node, hash);
    table->keys++;
    finger = finger_of(table, key, is_deletion);
    if (is_before(finger->path[0], key) && !is_before(memtable_next(finger->path[0]), key)) {
        table->successors += is_successor(memtable_key(finger->path[0]), key);
        link_node(node, finger);
        return node;
    }
    table->unsorted[table->n_unsorted++] = (struct unsorted){.node = node, .finger = finger};
    if (table->n_unsorted == MOST_UNSORTED) {
        memtable_sort(table);
    }
    return node;
}

static struct version *push(struct memtable *table, struct slice key, uint64_t sequence,
                            size_t size, bool is_deletion, struct memtable_step *step)
{
    struct memtable_node *node;
    struct version *version;

    CHECK(key.size > 0 && key.size <= UINT16_MAX);
    node = find_or_add(table, key, is_deletion);
    version = take(table, sizeof *version + size);
    version->older = atomic_load_explicit(&node->newest, memory_order_relaxed);
    version->sequence = sequence;
    version->size = size;
    version->is_deletion = is_deletion;
    CHECK(version->older == NULL || version->older->sequence <= sequence);
    *step = (struct memtable_step){.table = table, .node = node, .before = version->older};
    atomic_store_explicit(&node->newest, version, memory_order_release);
    return version;
}

uint8_t *memtable_put(struct memtable *table, struct slice key, uint64_t sequence, size_t size,
                      struct memtable_step *step)
{
    return push(table, key, sequence, size, false, step)->bytes;
}

void memtable_delete(struct memtable *table, struct slice key, uint64_t sequence,
                     struct memtable_step *step)
{
    (void)push(table, key, sequence, 0, true, step); /* It has no bytes to fill in. */
}

void memtable_revert(const struct memtable_step *step)
{
    atomic_store_explicit(&step->node->newest, (struct version *)step->before,
                          memory_order_release);
}

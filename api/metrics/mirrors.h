/* How far the mirror of this node is behind (metrics_mirror.c). */
#ifndef HOLDFAST_API_MIRRORS_H
#define HOLDFAST_API_MIRRORS_H

#include <stdint.h>

struct node;
struct node_status;

/* Beyond so much, /readyz and holdfast status warn. */
#define MIRRORS_LAG_WARNING_MS 60000u

/* Whichever member writes it. 0: it is not behind, or there is no mirror. */
uint64_t mirrors_lag_ms(struct node *node, const struct node_status *cluster);

#endif

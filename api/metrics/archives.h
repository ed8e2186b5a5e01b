/* The archives of all members, as this node knows them (metrics_archive.c). */
#ifndef HOLDFAST_API_ARCHIVES_H
#define HOLDFAST_API_ARCHIVES_H

#include <stdint.h>

struct node;
struct node_member;
struct node_status;

/* Beyond so much, /readyz and holdfast status warn. */
#define ARCHIVES_LAG_WARNING_MS 60000u

/* The largest of this node's own repositories, and of the shared ones of all members. */
uint64_t archives_lag_ms(struct node *node, const struct node_status *cluster);

/* The member that writes to the first shared repository; NULL: there is none. */
const struct node_member *archives_writer(struct node *node, const struct node_status *cluster);

/* Where it is: "none", "local" (on the nodes' own disks), or "shared". */
const char *archives_where(struct node *node, const struct node_status *cluster);

/* How long the longest of them can still restore what was deleted; 0: there is none. */
uint64_t archives_forget_after_ms(struct node *node, const struct node_status *cluster);

#endif

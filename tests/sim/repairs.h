/* Damaged states and logs of simulated nodes, and their repair. The product's plan
 * (raft/repair/plan.h) decides; this file keeps the marks and moves the parts. For clusters without
 * a real state. */
#ifndef HOLDFAST_TESTS_SIM_REPAIRS_H
#define HOLDFAST_TESTS_SIM_REPAIRS_H

#include "tests/sim/cluster.h"

/* Then what was set aside expires. */
#define REPAIRS_DAY_MS 5000U
/* Enough to repair, too little for writes. */
#define REPAIRS_LOW_DISK_BYTES (UINT64_C(128) << 20)

/* The node finds the damage now and restarts, or else at its next start. */
void repairs_damage_state(struct cluster *cluster, unsigned node);
void repairs_damage_log(struct cluster *cluster, unsigned node);
/* Its term and vote are gone. For a node that has crashed. */
void repairs_lose_promise(struct cluster *cluster, unsigned node);
/* The state has damage that only a snapshot finds. */
void repairs_hide_damage(struct cluster *cluster, unsigned node);
/* The node writes a snapshot for another member. False: that has failed, or is held. */
bool repairs_take_snapshot(struct cluster *cluster, unsigned node);
void repairs_hold_snapshots(struct cluster *cluster, unsigned node, bool holds);

/* The nodes in @mask crash, and return to their copies (damage.h). From now on there may be two
 * histories, so the checks that assume one are off. The others must keep what they have executed.
 */
void repairs_revert_majority(struct cluster *cluster, unsigned mask);
/* At the end, the log of @node must still have the entry that it has executed last. */
void repairs_expect_kept(struct cluster *cluster, unsigned node);

/* It has exited with status 3. */
bool repairs_has_stopped(const struct cluster *cluster, unsigned node);
bool repairs_has_diverged(const struct cluster *cluster, unsigned node);
/* It has set a part aside, and has no replacement yet. */
bool repairs_is_waiting(const struct cluster *cluster, unsigned node);
bool repairs_has_postponed(const struct cluster *cluster, unsigned node);
/* The index of the last entry on its disk. */
uint64_t repairs_log_end(const struct cluster *cluster, unsigned node);

/* At the end of a run, when all is healed and quiet. */
void repairs_check_end(struct cluster *cluster);

#endif

/* Damage to the logs of simulated nodes. The end of a log is written out in libraft's format,
 * damaged byte by byte, and judged by the product's code (raft/log/log_batch.h). */
#ifndef HOLDFAST_TESTS_SIM_DAMAGE_H
#define HOLDFAST_TESTS_SIM_DAMAGE_H

#include "tests/sim/cluster.h"

/* All nodes crash. Each keeps any subset of the sectors of its last write, or garbles the last
 * batch of that write. */
void damage_cut_power(struct cluster *cluster);

/* These are for a node that has crashed. They return false, and change nothing, if the node would
 * refuse to start, or if the damage would look like a crash. */
bool damage_flip_bit(struct cluster *cluster, unsigned node);
bool damage_remove_segment(struct cluster *cluster, unsigned node);

/* Copy the data directory of a node without a real state, and put it back after a crash. */
void damage_take_copy(struct cluster *cluster, unsigned node);
void damage_revert(struct cluster *cluster, unsigned node);

bool damage_is_in_doubt(const struct cluster *cluster, unsigned node);
/* Is any node? */
bool damage_has_doubt(const struct cluster *cluster);
/* Does a running node in doubt lack a configuration that another one has? */
bool damage_has_missed_change(const struct cluster *cluster);
/* An operator deletes the file "doubt" of a running node. */
void damage_accept_loss(struct cluster *cluster, unsigned node);

#endif

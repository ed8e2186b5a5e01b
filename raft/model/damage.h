/* How the reason in the mark DIR/damaged begins, for the kinds of damage that a repair treats
 * differently. Any other reason means that the state is damaged. */
#ifndef HOLDFAST_RAFT_DAMAGE_H
#define HOLDFAST_RAFT_DAMAGE_H

/* The node has served nothing wrong, so the mirror needs no new copy. */
#define DAMAGE_OF_LOG "the log is unusable"

/* This may also be a bug in one version, which a repair would only hide. */
#define DAMAGE_DIFFERENCE "the state of this node differs from the cluster's"

#endif

/* Finds the finished drafts in the draft table, so that the table evicts them first. This runs on
 * an api thread, because the consensus thread, which writes the table, cannot read the state. */
#ifndef HOLDFAST_API_DRAFT_SWEEP_H
#define HOLDFAST_API_DRAFT_SWEEP_H

struct api_thread;

/* Run draft_table_sweep(), looking the drafts up in this node's state. */
void draft_sweep(struct api_thread *thread);

#endif

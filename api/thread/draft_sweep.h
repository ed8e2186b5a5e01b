/* Tells the table of drafts which of them have finished, so that it evicts those first. The
 * consensus thread, which writes the table, cannot read the state. */
#ifndef HOLDFAST_API_DRAFT_SWEEP_H
#define HOLDFAST_API_DRAFT_SWEEP_H

struct api_thread;

/* See draft_table_sweep(). */
void draft_sweep(struct api_thread *thread);

#endif

/* Counts the steps of each task in an edited export, whose lines can be in any order. It takes
 * about 70 bytes for each task that has steps. */
#ifndef HOLDFAST_TOOLS_STEP_COUNTS_H
#define HOLDFAST_TOOLS_STEP_COUNTS_H

#include "base/core/slice.h"

/* An empty one is zeroed. */
struct step_counts {
    void *tree; /* Private. */
};

/* Count the step in @line. Gives the number of steps that the task has now. */
uint64_t step_counts_add(struct step_counts *counts, struct slice task_id, uint64_t line);

/* The line of the task's first step; 0: it has none so far. */
uint64_t step_counts_first_line(const struct step_counts *counts, struct slice task_id);

void step_counts_close(struct step_counts *counts);

#endif

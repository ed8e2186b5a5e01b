/* Counts the steps of each task in an edited export, where a task's steps need not be on
 * consecutive lines. Uses about 70 bytes per task that has steps. */
#ifndef HOLDFAST_TOOLS_STEP_COUNTS_H
#define HOLDFAST_TOOLS_STEP_COUNTS_H

#include "base/core/slice.h"

/* A zeroed struct is empty. */
struct step_counts {
    void *tree; /* Private. */
};

/* Count a step of @task_id found at @line. Returns the task's number of steps so far. */
uint64_t step_counts_add(struct step_counts *counts, struct slice task_id, uint64_t line);

/* The line of the task's first step; 0 if none has been counted. */
uint64_t step_counts_first_line(const struct step_counts *counts, struct slice task_id);

void step_counts_close(struct step_counts *counts);

#endif

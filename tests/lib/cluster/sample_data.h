/* Something of everything that clients can store, written through the API of a node, and whether
 * all of it is there later: in another version, after a restore.
 *
 * Main thread only: what is wrong ends the test. */
#ifndef HOLDFAST_TESTS_SAMPLE_DATA_H
#define HOLDFAST_TESTS_SAMPLE_DATA_H

#include <jansson.h>

#include "tests/lib/cluster/cluster.h"

struct sample_data {
    const char *ns;
    json_t *answers; /* To each request, as it was answered first. */
    json_t *rows;    /* All that the API lists of it then (mirror_rows.h). */
    json_t *steps;   /* The records of its unfinished tasks (sample_tasks.h). */
    /* It is checked on a node of an earlier version than the one that wrote it, which may lack
     * fields that are null. */
    bool may_lack_nulls;
};

/* Into @ns, which is a new namespace, and one whose name begins so. It uses only features that
 * the previous release has. */
void sample_data_write(struct sample_data *data, const char *ns, const struct cluster_node *node);

/* Every row is as it was, field by field, and every request is answered as it was, without being
 * executed again. There may be more rows, and more fields. A search finds the stored vectors. */
void sample_data_check(const struct sample_data *data, const struct cluster_node *node);

/* The tasks that have stored steps continue in @ns, which is the data's namespace or an imported
 * copy of it, and finish without repeating a step. This changes rows, so sample_data_check() cannot
 * follow in that namespace. The vectors are searched in @ns too. */
void sample_data_finish(const struct sample_data *data, const char *ns,
                        const struct cluster_node *node);

void sample_data_close(struct sample_data *data);

#endif

#include "tools/tenant/step_counts.h"

#include <search.h>
#include <stdlib.h>
#include <xxhash.h>

#include "base/core/memory.h"
#include "base/core/shortage.h"

struct counted {
    XXH128_hash_t task; /* Must be first: tree lookups compare the struct as a bare hash. */
    uint64_t first_line;
    uint64_t n;
};

static struct counted *find(const struct step_counts *counts, XXH128_hash_t task)
{
    struct counted *const *found = (struct counted *const *)tfind(&task, &counts->tree, XXH128_cmp);

    return found == NULL ? NULL : *found;
}

uint64_t step_counts_add(struct step_counts *counts, struct slice task_id, uint64_t line)
{
    const XXH128_hash_t task = XXH3_128bits(task_id.data, task_id.size);
    struct counted *counted = find(counts, task);

    if (counted == NULL) {
        counted = memory_new(sizeof *counted);
        *counted = (struct counted){.task = task, .first_line = line};
        if (tsearch(counted, &counts->tree, XXH128_cmp) == NULL) {
            shortage_exit("could not count the steps of the file");
        }
    }
    return ++counted->n;
}

uint64_t step_counts_first_line(const struct step_counts *counts, struct slice task_id)
{
    const struct counted *counted = find(counts, XXH3_128bits(task_id.data, task_id.size));

    return counted == NULL ? 0 : counted->first_line;
}

void step_counts_close(struct step_counts *counts)
{
    tdestroy(counts->tree, free);
    counts->tree = NULL;
}

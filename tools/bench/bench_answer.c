#include "tools/bench/bench_answer.h"

#include <string.h>

struct slice bench_answer_after(struct slice answer, const char *name)
{
    const uint8_t *found =
        answer.size == 0 ? NULL : memmem(answer.data, answer.size, name, strlen(name));

    return found == NULL ? slice_of(NULL, 0)
                         : slice_from(answer, (size_t)(found - answer.data) + strlen(name));
}

uint64_t bench_answer_number(struct slice answer, const char *name)
{
    struct slice digits = bench_answer_after(answer, name);
    uint64_t number = 0;

    for (size_t i = 0; i < digits.size && digits.data[i] >= '0' && digits.data[i] <= '9'; i++) {
        number = 10 * number + (uint64_t)(digits.data[i] - '0');
    }
    return number;
}

bool bench_answer_id(struct slice answer, const char *name, char id[LIMIT_ID_BYTES + 1])
{
    struct slice rest = bench_answer_after(answer, name);
    const uint8_t *end = rest.size == 0 ? NULL : memchr(rest.data, '"', rest.size);

    if (end == NULL || (size_t)(end - rest.data) > LIMIT_ID_BYTES) {
        return false;
    }
    memcpy(id, rest.data, (size_t)(end - rest.data));
    id[end - rest.data] = '\0';
    return true;
}

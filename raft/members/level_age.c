#include "raft/members/level_age.h"

void level_age_see(struct level_age *age, unsigned level, uint64_t now_ms)
{
    if (level == 0 || level == age->level) {
        return; /* If @level is unknown (0), assume that it has not changed. */
    }
    if (level != age->saved.level) {
        age->saved = (struct supported_level){};
    }
    age->is_from_start = age->is_new_cluster && age->level == 0;
    age->level = level;
    age->since_ms = now_ms;
}

struct supported_level level_age_get(const struct level_age *age, uint64_t now_ms)
{
    if (age->level == 0) {
        return age->saved;
    }
    return (struct supported_level){.level = age->level,
                                    .age_ms = age->saved.age_ms + (now_ms - age->since_ms)};
}

bool level_age_is_over(const struct level_age *age, unsigned level, uint64_t delay_ms,
                       uint64_t now_ms)
{
    return age->level >= level &&
           (age->is_from_start || level_age_get(age, now_ms).age_ms >= delay_ms);
}

/* Parses the bodies of requests on schedules; see api/input/fields.h. */
#ifndef HOLDFAST_API_SCHEDULE_FIELDS_H
#define HOLDFAST_API_SCHEDULE_FIELDS_H

#include "api/input/input.h"
#include "storage/schema/command.h"

/* The body is {cron, time_zone?, task, paused?}. In a PATCH, all members are optional. */
extern const struct outline schedule_fields_outline[];
MUST_USE enum status schedule_fields(struct input *input, const json_t *object,
                                     struct operation *operation);

#endif

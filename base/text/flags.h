/* What getopt_long() does not understand, in words. */
#ifndef HOLDFAST_BASE_FLAGS_H
#define HOLDFAST_BASE_FLAGS_H

#include <getopt.h>

#include "base/core/error.h"

/* After getopt_long() gave @found, which is '?' or ':': STATUS_INVALID, with the word of @argv that
 * is wrong, and what may be meant. @known: its table. */
enum status flags_refuse(int found, int argc, char **argv, const struct option *known,
                         struct error *error);

/* After getopt_long() gave a flag: STATUS_INVALID if it took the next flag for its value, or
 * "-name" for -n with the value "ame". */
enum status flags_check_value(char **argv, const struct option *known, struct error *error);

#endif

/* Error messages for command lines that getopt_long() rejects or misreads. */
#ifndef HOLDFAST_BASE_FLAGS_H
#define HOLDFAST_BASE_FLAGS_H

#include <getopt.h>

#include "base/core/error.h"

/* Call this when getopt_long() returns '?' or ':' (@found) for the option table @known. Returns
 * STATUS_INVALID; @error names the bad argument and may suggest a correction. */
enum status flags_refuse(int found, int argc, char **argv, const struct option *known,
                         struct error *error);

/* Call this when getopt_long() has accepted a flag. Returns STATUS_INVALID if it consumed the
 * next flag as the value, or read "-name" as -n with the value "ame". */
enum status flags_check_value(char **argv, const struct option *known, struct error *error);

#endif

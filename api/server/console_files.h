/* The files of api/console, embedded in the executable. Thread-safe. */
#ifndef HOLDFAST_API_CONSOLE_FILES_H
#define HOLDFAST_API_CONSOLE_FILES_H

#include "base/core/slice.h"

/* Sets @contents, which lives as long as the program. False if there is no file with this path
 * below api/console. */
bool console_files_find(struct slice path, struct slice *contents);

/* The hash of all names and contents, in hexadecimal. */
const char *console_files_hash(void);

#endif

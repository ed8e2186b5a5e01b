/* Finds the original of a library function that this program overrides. The dynamic linker
 * prefers the program's definition, so calls from other libraries reach the override too.
 * Thread-safe. */
#ifndef HOLDFAST_BASE_INTERPOSED_H
#define HOLDFAST_BASE_INTERPOSED_H

#include <stdatomic.h>

/* Generic function type; cast it to the real signature. */
typedef void interposed_fn(void);

/* Returns the library's own function @name. The result is cached in *@found, initially NULL. */
interposed_fn *interposed_original(interposed_fn *_Atomic *found, const char *name);

#endif

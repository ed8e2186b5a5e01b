/* A function that this program defines although a library has it, to change what other libraries
 * get from it: the dynamic linker prefers the program's. Here is the library's own. Any thread. */
#ifndef HOLDFAST_BASE_INTERPOSED_H
#define HOLDFAST_BASE_INTERPOSED_H

#include <stdatomic.h>

/* To be cast to what it is. */
typedef void interposed_fn(void);

/* The library's function @name, which is looked up once for each *@found (NULL at first). */
interposed_fn *interposed_original(interposed_fn *_Atomic *found, const char *name);

#endif

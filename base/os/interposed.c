#include "base/os/interposed.h"

#include <dlfcn.h>
#include <stddef.h>

#include "base/core/check.h"

interposed_fn *interposed_original(interposed_fn *_Atomic *found, const char *name)
{
    interposed_fn *original = atomic_load(found);

    if (original == NULL) {
        /* POSIX allows converting dlsym()'s result to a function pointer; ISO C needs a union. */
        union {
            void *found;
            interposed_fn *function;
        } symbol = {.found = dlsym(RTLD_NEXT, name)};

        CHECK(symbol.found != NULL);
        original = symbol.function;
        atomic_store(found, original);
    }
    return original;
}

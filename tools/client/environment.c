#include "tools/client/environment.h"

#include <stdlib.h>
#include <string.h>

#include "base/core/memory.h"
#include "base/os/saved_text.h"

#define WHITE_SPACE " \t\r\n"

static const char *const names[ENVIRONMENT_VARIABLES] = {
    [ENVIRONMENT_CA] = "HOLDFAST_CA",
    [ENVIRONMENT_ENDPOINT] = "HOLDFAST_ENDPOINT",
    [ENVIRONMENT_ENDPOINTS] = "HOLDFAST_ENDPOINTS",
    [ENVIRONMENT_MEMORY_LIMIT] = "HOLDFAST_MEMORY_LIMIT",
    [ENVIRONMENT_NAMESPACE] = "HOLDFAST_NAMESPACE",
    [ENVIRONMENT_TOKEN] = "HOLDFAST_TOKEN",
};

/* The values that were returned last. They stay until the process exits, as those of getenv(). */
static char *values[ENVIRONMENT_VARIABLES];

/* The caller frees the result. */
static char *clean(const char *given)
{
    char *trimmed = memory_copy_string(given + strspn(given, WHITE_SPACE));
    size_t size = strlen(trimmed);
    char *value;

    while (size > 0 && strchr(WHITE_SPACE, trimmed[size - 1]) != NULL) {
        trimmed[--size] = '\0';
    }
    value = saved_text_unquote(trimmed);
    free(trimmed);
    return value;
}

const char *environment_get(enum environment_variable variable)
{
    const char *given = getenv(names[variable]);
    char *value = clean(given == NULL ? "" : given);

    if (values[variable] != NULL && strcmp(values[variable], value) == 0) {
        free(value);
    } else {
        free(values[variable]);
        values[variable] = value;
    }
    return values[variable][0] == '\0' ? NULL : values[variable];
}

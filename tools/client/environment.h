/* The tools' environment variables, read as the client libraries read them. One thread. */
#ifndef HOLDFAST_TOOLS_ENVIRONMENT_H
#define HOLDFAST_TOOLS_ENVIRONMENT_H

enum environment_variable {
    ENVIRONMENT_CA,
    ENVIRONMENT_ENDPOINT,
    ENVIRONMENT_ENDPOINTS,
    ENVIRONMENT_MEMORY_LIMIT,
    ENVIRONMENT_NAMESPACE,
    ENVIRONMENT_TOKEN,
    ENVIRONMENT_VARIABLES
};

/* The value of the HOLDFAST_ variable, without the white space and the quotes that env files leave
 * around it. NULL if it is unset or empty. The result is valid until the variable changes. */
const char *environment_get(enum environment_variable variable);

#endif

/* Reading what must not be told, for aws_credentials.c and aws_endpoints.c. */
#ifndef HOLDFAST_STORAGE_ARCHIVE_AWS_SECRET_H
#define HOLDFAST_STORAGE_ARCHIVE_AWS_SECRET_H

#include "base/core/buffer.h"
#include "base/core/error.h"

/* A variable of the environment; NULL if it is not set, or to nothing. */
const char *aws_environment(const char *name);

/* Whether @text can stand in a header field. */
bool aws_is_plain(const char *text);

/* Overwrite and release. */
void aws_close_secret(struct buffer *text);

#endif

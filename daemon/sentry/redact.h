/* Formats a message so that it may leave the machine.
 *
 * Only constants of the program and its libraries are kept: the format, and string arguments in
 * read-only memory, such as the results of strerror() and status_text(). An argument from
 * error_quote() is replaced by the summary of its error. Every other argument, numbers too, becomes
 * "...". So no call has to know what is confidential, and all repeats of a cause have one text.
 *
 * Any thread, after segments_load(). It allocates nothing. */
#ifndef HOLDFAST_DAEMON_SENTRY_REDACT_H
#define HOLDFAST_DAEMON_SENTRY_REDACT_H

#include <stdarg.h>
#include <stddef.h>

void redact_format(char *text, size_t size, const char *format, va_list arguments);

#endif

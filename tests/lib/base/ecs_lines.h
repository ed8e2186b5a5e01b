/* Lines of the log in the ecs format, checked against the ECS logging specification and the field
 * reference of ECS 8.11. Main thread only; what is wrong fails the test. */
#ifndef HOLDFAST_TESTS_ECS_LINES_H
#define HOLDFAST_TESTS_ECS_LINES_H

#include <jansson.h>

#include "base/os/log.h"

/* The complete lines of the file as an array, which the caller releases. Each must fit into one
 * write to a pipe, and have the required fields in their order. Each field must be one of the
 * schema, with its type, or one below "holdfast" that has the same type in all lines. */
json_t *ecs_lines_read(const char *path);

/* The first of @lines whose message contains @text; NULL: there is none. */
const json_t *ecs_lines_find(const json_t *lines, const char *text);

/* Run @write in a child process that logs in @format to the new file @path, with the node name
 * "n1". Returns the child's status as waitpid() gives it. */
int ecs_lines_write(const char *path, enum log_format format, void (*write)(void));

/* @expected NULL: the line has no such field. */
void expect_text_field(const json_t *line, const char *name, const char *expected);
void expect_number_field(const json_t *line, const char *name, json_int_t expected);

#endif

/* For tests of the API: the requests of an import. Each asserts the status of its answer. */
#ifndef HOLDFAST_TESTS_LIB_IMPORT_REQUESTS_H
#define HOLDFAST_TESTS_LIB_IMPORT_REQUESTS_H

#include "tests/lib/api/api_fixture.h"

#define IMPORT_LINES_TYPE "Content-Type: application/x-ndjson\r\n"

/* The header of a file of another cluster, and the body that begins its import. */
#define IMPORT_HEADER     "{\"kind\":\"header\",\"format\":1,\"cluster_id\":\"other\",\"revision\":9}"
#define IMPORT_BODY(mode) "{\"mode\":\"" mode "\",\"header\":" IMPORT_HEADER "}"

struct import_run {
    struct api_fixture *f;
    char path[128]; /* Of the import. */
    unsigned next_batch;
};

/* @base is the path of the namespace. */
struct import_run import_begin(struct api_fixture *f, const char *base, const char *body);

/* Send the next batch. The answer has to contain @text, unless that is NULL. */
void import_send(struct import_run *run, const char *lines, unsigned status, const char *text);

void import_finish(struct import_run *run, unsigned status);

/* All three, with one batch. */
void import_all(struct api_fixture *f, const char *base, const char *body, const char *lines);

/* The Holdfast-Revision of the last answer. */
unsigned long long last_revision(const struct api_fixture *f);

#endif

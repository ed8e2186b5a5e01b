#include "tests/lib/api/import_requests.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

unsigned long long last_revision(const struct api_fixture *f)
{
    return strtoull(reply_header(f->last, "Holdfast-Revision"), NULL, 10);
}

struct import_run import_begin(struct api_fixture *f, const char *base, const char *body)
{
    struct import_run run = {.f = f, .next_batch = 1};

    (void)snprintf(run.path, sizeof run.path, "%s/import", base);
    (void)api_expect(f, "POST", run.path, "", body, 201, "\"status\":\"running\"");
    (void)snprintf(run.path, sizeof run.path, "%s/import/%llu", base, last_revision(f));
    return run;
}

void import_send(struct import_run *run, const char *lines, unsigned status, const char *text)
{
    char target[sizeof run->path + 32];

    (void)snprintf(target, sizeof target, "%s/batches/%u", run->path, run->next_batch);
    (void)api_expect(run->f, "PUT", target, IMPORT_LINES_TYPE, lines, status, text);
    run->next_batch += status == 200 ? 1 : 0;
}

void import_finish(struct import_run *run, unsigned status)
{
    char target[sizeof run->path + 32];

    (void)snprintf(target, sizeof target, "%s/end", run->path);
    (void)api_expect(run->f, "POST", target, "", NULL, status,
                     status == 200 ? "\"status\":\"done\"" : NULL);
}

void import_all(struct api_fixture *f, const char *base, const char *body, const char *lines)
{
    struct import_run run = import_begin(f, base, body);

    import_send(&run, lines, 200, NULL);
    import_finish(&run, 200);
}

#include "api/thread/cluster_warnings.h"

#include <stdio.h>
#include <stdlib.h>

#include "api/keys/certificates.h"
#include "api/thread/context.h"
#include "base/core/memory.h"
#include "base/os/clock.h"
#include "base/os/job_warning.h"
#include "base/text/utf8.h"
#include "raft/members/warnings.h"
#include "storage/archive/archiver/archive.h"
#include "storage/archive/archiver/archive_warnings.h"
#include "storage/archive/mirror/mirror.h"
#include "storage/json/document.h"

static void append(struct buffer *text, unsigned *n, const char *warning)
{
    if ((*n)++ > 0) {
        buffer_append_byte(text, ',');
    }
    document_write_string(slice_of_string(warning), text);
}

static void append_certificates(struct buffer *text, unsigned *n, struct certificates *certificates,
                                bool codes)
{
    int64_t now_s = (int64_t)(clock_wall_ms() / 1000);
    char detail[ERROR_MAX_TEXT];

    for (unsigned i = 0; i < CERTIFICATES_WARNINGS; i++) {
        if (certificates_warn(certificates, i, now_s, detail)) {
            append(text, n, codes ? certificates_warning_code(i) : detail);
        }
    }
}

static void append_archive(struct buffer *text, unsigned *n, struct node *node, bool codes)
{
    struct archiver_status statuses[ARCHIVE_REPOSITORIES];
    size_t n_statuses = archive_statuses(node_archive(node), statuses);
    char detail[ARCHIVE_WARNING_BYTES];

    for (unsigned i = 0; i < ARCHIVE_WARNINGS; i++) {
        if (archive_warning_find(i, statuses, n_statuses, detail)) {
            append(text, n, codes ? archive_warning_code(i) : detail);
        }
    }
}

/* Like append(), but repairs invalid UTF-8, because @warning may quote another system. */
static void append_foreign(struct buffer *text, unsigned *n, const char *warning)
{
    struct buffer repaired = BUFFER_EMPTY;

    utf8_append_repaired(&repaired, slice_of_string(warning));
    buffer_append_byte(&repaired, 0);
    append(text, n, (const char *)repaired.data);
    buffer_close(&repaired);
}

static void append_jobs(struct buffer *text, unsigned *n, const struct api_thread *thread,
                        bool codes)
{
    struct mirror *mirror = node_mirror(thread->node);
    struct mirror_status status = {.error = ""};
    char detail[JOB_WARNING_BYTES];

    if (mirror != NULL) {
        mirror_status(mirror, &status);
    }
    if (status.error[0] != '\0') {
        (void)snprintf(detail, sizeof detail, "node %.64s cannot write the mirror: %s",
                       thread->name, status.error); /* Cannot be truncated. */
        append_foreign(text, n, codes ? "mirror-failing" : detail);
    }
    for (unsigned i = 0; i < JOB_WARNINGS; i++) {
        if (job_warning_find(i, detail)) {
            append_foreign(text, n, codes ? job_warning_code(i) : detail);
        }
    }
}

unsigned cluster_warnings_append(struct buffer *text, const struct node_status *status,
                                 const struct api_thread *thread, bool codes)
{
    struct warning *list = memory_new(WARNINGS_MAX * sizeof *list);
    unsigned n_found = warnings_find(status, list);
    unsigned n = 0;

    buffer_append_byte(text, '[');
    for (unsigned i = 0; i < n_found; i++) {
        append(text, &n, codes ? warning_code(list[i].kind) : list[i].text);
    }
    append_certificates(text, &n, thread->certificates, codes);
    append_archive(text, &n, thread->node, codes);
    append_jobs(text, &n, thread, codes);
    buffer_append_byte(text, ']');
    free(list);
    return n;
}

void cluster_warnings_full_disk(struct buffer *text, struct node *node)
{
    struct node_status *status = memory_new(sizeof *status);
    struct warning *list = memory_new(WARNINGS_MAX * sizeof *list);
    const char *found =
        "the disk of a voter is nearly full, and the cluster rejects writes that add data";
    unsigned n;

    node_status(node, status);
    n = warnings_find(status, list);
    for (unsigned i = n; i > 0; i--) {
        if (list[i - 1].kind == WARNING_DISK) {
            found = list[i - 1].text;
        }
    }
    buffer_append_format(text, "%s; reads and deletes still work", found);
    free(list);
    free(status);
}

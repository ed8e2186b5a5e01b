/* GET /v1/namespaces/{ns}/export: one namespace as JSON Lines. Like a snapshot (snapshot.c), an
 * export is first written to a file, and then downloaded. The "exports" thread writes that file. */
#include "api/admin/handlers.h"
#include "api/admin/images.h"
#include "api/input/consistency.h"
#include "api/render/page.h"
#include "api/thread/context.h"

/* Set @source to the name that identifies the requested export: its namespace and compression.
 * If a parameter is invalid, responds and returns false. */
static bool read_source(struct request *request, char source[IMAGE_SOURCE_BYTES])
{
    static const char *const names[] = {"compression", "consistency", "min_revision", NULL};
    struct slice compression = slice_of_string("none");
    struct input input;
    enum status status;
    bool is_compressed;

    input_init(&input, request);
    status = input_allow(&input, names);
    (void)input_parameter(&input, "compression", &compression); /* Keeps the default if absent. */
    is_compressed = slice_equals_string(compression, "zstd");
    if (status == STATUS_OK && !is_compressed && !slice_equals_string(compression, "none")) {
        status = input_refuse(&input, PROBLEM_INVALID_FIELD, "compression",
                              "compression must be none or zstd");
    }
    if (status == STATUS_OK) {
        image_spool_export_source(request->ns, is_compressed, source);
    } else {
        input_answer_refusal(&input);
    }
    input_close(&input);
    return status == STATUS_OK;
}

static void on_view(struct request *request, struct view *view)
{
    char source[IMAGE_SOURCE_BYTES];
    struct namespace_row row;

    if (read_source(request, source) && page_namespace(request, view, &row)) {
        images_ask_of_state(request, node_exports(request->thread->node), source, view);
    }
}

void export_get(struct request *request)
{
    char source[IMAGE_SOURCE_BYTES];

    if (read_source(request, source) &&
        !images_answer_named(request, node_exports(request->thread->node), source)) {
        consistency_read(request, on_view);
    }
}

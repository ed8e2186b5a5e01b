/* Serves the web console. Its files contain no user data, so they require no access rights.
 *
 * /ui/ is index.html, which is never cached. It references the other files under /ui/HASH/, where
 * they never change. A node serves only its own hash, so a page cannot mix files of two
 * versions. */
#include <string.h>

#include "api/http/problem.h"
#include "api/server/console_files.h"
#include "api/server/handlers.h"
#include "api/thread/context.h"
#include "base/core/check.h"

#define HASH_MARK "@HASH@"

static const char policy[] =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; "
    "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
    "require-trusted-types-for 'script'; trusted-types 'none'";

static bool refuse_if_off(struct request *request)
{
    if (!request->thread->is_console_off) {
        return false;
    }
    request_fail(request, PROBLEM_NOT_FOUND, "this node was started with --console off");
    return true;
}

/* The content type for @path, or NULL if such files are not served under /ui/HASH/. */
static const char *type_of(struct slice path)
{
    static const struct {
        const char *ending;
        const char *type;
    } types[] = {
        {".js", "text/javascript; charset=utf-8"},
        {".css", "text/css; charset=utf-8"},
        {".svg", "image/svg+xml"},
    };

    for (size_t i = 0; i < sizeof types / sizeof *types; i++) {
        size_t size = strlen(types[i].ending);

        if (path.size > size &&
            slice_equals_string(slice_from(path, path.size - size), types[i].ending)) {
            return types[i].type;
        }
    }
    return NULL;
}

static void write_index(struct response *response)
{
    struct slice rest;
    const uint8_t *mark;

    CHECK(console_files_find(slice_of_string("index.html"), &rest));
    while ((mark = memmem(rest.data, rest.size, HASH_MARK, strlen(HASH_MARK))) != NULL) {
        size_t size = (size_t)(mark - rest.data);

        buffer_append(&response->body, rest.data, size);
        buffer_append_string(&response->body, console_files_hash());
        rest = slice_from(rest, size + strlen(HASH_MARK));
    }
    buffer_append_slice(&response->body, rest);
    response->content_type = "text/html; charset=utf-8";
}

/* @path is HASH/FILE. Returns false and leaves @response unchanged if there is no such file. */
static bool write_file(struct slice path, struct response *response)
{
    const char *hash = console_files_hash();
    size_t size = strlen(hash);
    const char *type = type_of(path);
    struct slice contents;

    if (type == NULL || path.size <= size || memcmp(path.data, hash, size) != 0 ||
        path.data[size] != '/' || !console_files_find(slice_from(path, size + 1), &contents)) {
        return false;
    }
    response->content_type = type;
    response->is_cacheable = true;
    response_header(response, "Cache-Control", "public, max-age=31536000, immutable");
    buffer_append_slice(&response->body, contents);
    return true;
}

void console_get(struct request *request)
{
    struct response response = {.status = 200, .is_exact = true};
    struct slice path = request->captures[0];

    if (refuse_if_off(request)) {
        return;
    }
    if (path.size == 0 || slice_equals_string(path, "index.html")) {
        write_index(&response);
    } else if (!write_file(path, &response)) {
        request_fail(request, PROBLEM_NOT_FOUND,
                     "this node's console has no such file; reload the page");
        return;
    }
    response_header(&response, "Content-Security-Policy", "%s", policy);
    request_respond(request, &response);
}

/* The redirect is relative, so it preserves a proxy's path prefix. It works from both / and /ui. */
void console_redirect(struct request *request)
{
    struct response response = {.status = 302};

    if (refuse_if_off(request)) {
        return;
    }
    response_header(&response, "Location", "ui/");
    request_respond(request, &response);
}

/* /v1/archives: what this node archives and mirrors, and where. Each node answers for itself: its
 * local repository is its own, and what all nodes share is archived by one of them. The content of
 * a full comes from any node, which relays it from where it is. */
#include "api/admin/archives.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/access/recheck.h"
#include "api/admin/download.h"
#include "api/admin/handlers.h"
#include "api/http/problem.h"
#include "api/input/conditions.h"
#include "api/render/render.h"
#include "api/thread/context.h"
#include "base/core/memory.h"
#include "base/os/clock.h"
#include "raft/members/writers.h"
#include "raft/node/node.h"
#include "storage/archive/archiver/archive.h"
#include "storage/archive/backup/contents.h"
#include "storage/archive/mirror/mirror.h"

#define ID_BYTES CONTENTS_ID_BYTES

static const char *const no_parameters[] = {NULL};

/* --- Rendering --- */

static void append_text(struct buffer *text, const char *lead, const char *value)
{
    render_member_text_or_null(text, lead, slice_of_string(value));
}

/* The name of the member that writes to the shared target at @url; "": none does. */
static const char *writer_of(const struct node_status *cluster, enum target_kind kind,
                             const char *url)
{
    const struct node_member *member = writers_current(cluster, writers_target_id(kind, url));

    return member == NULL ? "" : member->name;
}

static void append_repository(struct buffer *text, size_t number,
                              const struct archiver_status *status, const char *archived_by)
{
    render_member_number(text, "{\"number\":", number);
    append_text(text, ",\"url\":", status->url);
    render_member_bool(text, ",\"local\":", status->is_local);
    render_member_bool(text, ",\"encrypted\":", status->is_encrypted);
    append_text(text, ",\"archived_by\":", archived_by);
    append_text(text, ",\"activity\":", archiver_activity_text(status->activity));
    append_text(text, ",\"error\":", status->error);
    render_member_number(text, ",\"index\":", status->index);
    render_member_number(text, ",\"revision\":", status->revision);
    render_member_time_or_null(text, ",\"time\":", status->time_ms);
    render_member_number(text, ",\"lag_entries\":", status->lag_entries);
    render_member_number(text, ",\"lag_bytes\":", status->lag_bytes);
    render_member_number(text, ",\"lag_ms\":", status->lag_ms);
    render_member_number(text, ",\"restore_ms\":", status->restore_ms);
    render_member_number(text, ",\"fulls\":", status->fulls);
    render_member_number(text, ",\"deltas\":", status->deltas);
    render_member_number(text, ",\"merged\":", status->merged);
    render_member_number(text, ",\"bytes\":", status->bytes);
    render_member_time_or_null(text, ",\"verified_at\":", status->verified_ms);
    render_member_number(text, ",\"verified_revision\":", status->verified_revision);
    render_member_number(text, ",\"verify_ms\":", status->verify_took_ms);
    render_member_number(text, ",\"completed\":", status->completed);
    buffer_append_byte(text, '}');
}

/* A repository of this node. */
struct place {
    const char *node; /* Name. */
    size_t number;
    struct archiver_status status;
};

/* "REPOSITORY-INDEX-TOKEN", the end of the full's name; with "NODE:" before it where it is this
 * node's own, so that any node can say whose it is. */
static void make_id(const struct place *place, const struct catalog_full *full, char id[ID_BYTES])
{
    const char *end = strrchr(full->directory, '/');

    (void)snprintf(id, ID_BYTES, "%s%s%zu-%s", place->status.is_local ? place->node : "",
                   place->status.is_local ? ":" : "", place->number,
                   end == NULL ? "" : end + 1); /* Fits. */
}

static void append_full(struct buffer *text, const struct place *place,
                        const struct catalog_full *full)
{
    char id[ID_BYTES];

    make_id(place, full, id);
    append_text(text, "{\"id\":", id);
    append_text(text, ",\"repository\":", place->status.url);
    append_text(text, ",\"name\":", full->directory);
    render_member_number(text, ",\"index\":", full->index);
    render_member_number(text, ",\"revision\":", full->revision);
    render_member_time_or_null(text, ",\"time\":", full->time_ms);
    render_member_time_or_null(text, ",\"created_at\":", full->created_ms);
    render_member_number(text, ",\"size_bytes\":", full->bytes);
    render_member_number(text, ",\"content_bytes\":", full->content_bytes);
    render_member_number(text, ",\"records\":", full->records);
    render_member_bool(text, ",\"whole\":", full->is_whole);
    render_member_bool(text, ",\"pinned\":", full->is_pinned);
    render_member_time_or_null(text, ",\"verified_at\":", full->verified.when_ms);
    buffer_append_byte(text, '}');
}

static void append_mirror(struct buffer *text, struct mirror *mirror,
                          const struct node_status *cluster)
{
    struct mirror_status status;

    if (mirror == NULL) {
        buffer_append_string(text, "null");
        return;
    }
    mirror_status(mirror, &status);
    append_text(text, "{\"url\":", status.url);
    append_text(text, ",\"mirrored_by\":", writer_of(cluster, TARGET_MIRROR, status.url));
    append_text(text, ",\"activity\":", mirror_activity_text(status.activity));
    append_text(text, ",\"error\":", status.error);
    render_member_number(text, ",\"revision\":", status.revision);
    render_member_time_or_null(text, ",\"time\":", status.time_ms);
    render_member_bool(text, ",\"exact\":", status.is_exact);
    render_member_number(text, ",\"lag_revisions\":", status.lag_revisions);
    render_member_number(text, ",\"lag_ms\":", status.lag_ms);
    buffer_append_byte(text, '}');
}

/* --- The fulls of all repositories --- */

/* False ends the walk. */
typedef bool (*full_cb)(void *data, const struct place *place, const struct catalog_full *full);

/* The newest first, repository by repository. */
static void walk_fulls(const struct api_thread *thread, full_cb cb, void *data)
{
    const struct archive *archive = node_archive(thread->node);
    struct place place = {.node = thread->name};
    bool goes_on = true;

    for (; place.number < archive_count(archive) && goes_on; place.number++) {
        size_t n;
        struct catalog_full *fulls = archiver_fulls(archive_at(archive, place.number), &n);

        archiver_status(archive_at(archive, place.number), &place.status);
        while (n > 0 && goes_on) {
            goes_on = cb(data, &place, &fulls[--n]);
        }
        free(fulls);
    }
}

static bool list_full(void *data, const struct place *place, const struct catalog_full *full)
{
    struct buffer *text = data;

    if (text->data[text->size - 1] == '}') {
        buffer_append_byte(text, ',');
    }
    append_full(text, place, full);
    return true;
}

struct search {
    struct slice wanted;
    bool is_found;
    struct place place;
    struct catalog_full full;
};

static bool look_for_full(void *data, const struct place *place, const struct catalog_full *full)
{
    struct search *search = data;
    char id[ID_BYTES];

    make_id(place, full, id);
    search->is_found = slice_equals_string(search->wanted, id);
    if (search->is_found) {
        search->place = *place;
        search->full = *full;
    }
    return !search->is_found;
}

/* What the path names. */
static bool find_full(const struct request *request, struct search *search)
{
    *search = (struct search){.wanted = request->captures[0]};
    walk_fulls(request->thread, look_for_full, search);
    return search->is_found;
}

/* --- Those of other nodes --- */

/* The API address of the other member whose name is before the ":" in the path's id; empty: there
 * is none. */
static void find_other_node(const struct request *request, char address[LIMIT_ADDRESS_BYTES + 1])
{
    struct slice id = request->captures[0];
    const uint8_t *colon = id.size == 0 ? NULL : memchr(id.data, ':', id.size);
    struct slice name = slice_of(id.data, colon == NULL ? 0 : (size_t)(colon - id.data));
    struct node_status *status;

    address[0] = '\0';
    if (name.size == 0 || slice_equals_string(name, request->thread->name)) {
        return;
    }
    status = memory_new(sizeof *status); /* Large for a stack. */
    node_status(request->thread->node, status);
    for (unsigned i = 0; i < status->n_members; i++) {
        if (slice_equals_string(name, status->members[i].name)) {
            memcpy(address, status->members[i].api_address, LIMIT_ADDRESS_BYTES + 1);
        }
    }
    free(status);
}

static void fail_to_find(struct request *request, const char *other_address)
{
    if (other_address[0] == '\0') {
        request_fail(request, PROBLEM_NOT_FOUND,
                     "node %s has no full backup with this id; GET /v1/archives lists the backups",
                     request->thread->name);
    } else {
        request_fail(request, PROBLEM_NOT_FOUND,
                     "the full backup is in the local archive of another node: send the request to "
                     "http://%s; only its content can be fetched from any node",
                     other_address);
    }
}

/* --- Handlers --- */

/* False: the request was answered. */
static bool has_archive(struct request *request)
{
    if (archive_count(node_archive(request->thread->node)) > 0) {
        return true;
    }
    request_fail(request, PROBLEM_NOT_FOUND,
                 "node %s has no archive: it was started with --archive none or --temporary; "
                 "send the request to a member that has one",
                 request->thread->name);
    return false;
}

void archives_list(struct request *request)
{
    const struct archive *archive = node_archive(request->thread->node);
    struct response response = {.status = 200};
    struct buffer *text = &response.body;
    struct node_status *cluster;

    if (!request_allows_parameters(request, no_parameters)) {
        return;
    }
    cluster = memory_new(sizeof *cluster); /* Large for a stack. */
    node_status(request->thread->node, cluster);
    append_text(text, "{\"node\":", request->thread->name);
    buffer_append_string(text, ",\"repositories\":[");
    for (size_t i = 0; i < archive_count(archive); i++) {
        struct archiver_status status;

        archiver_status(archive_at(archive, i), &status);
        buffer_append_string(text, i == 0 ? "" : ",");
        append_repository(text, i, &status,
                          status.is_local ? request->thread->name
                                          : writer_of(cluster, TARGET_ARCHIVE, status.url));
    }
    buffer_append_string(text, "],\"mirror\":");
    append_mirror(text, node_mirror(request->thread->node), cluster);
    free(cluster);
    buffer_append_string(text, ",\"items\":[");
    walk_fulls(request->thread, list_full, text);
    buffer_append_string(text, "],\"next_cursor\":null}");
    request_respond(request, &response);
}

void archive_get(struct request *request)
{
    struct response response = {.status = 200};
    char other_address[LIMIT_ADDRESS_BYTES + 1];
    struct search search;

    if (!request_allows_parameters(request, no_parameters)) {
        return;
    }
    if (find_full(request, &search)) {
        append_full(&response.body, &search.place, &search.full);
        request_respond(request, &response);
        return;
    }
    find_other_node(request, other_address);
    fail_to_find(request, other_address);
}

/* Another node asks on behalf of its client: it is not asked in turn. */
static bool is_forwarded(const struct request *request)
{
    struct slice via;

    return request_header(request, "via", &via) && slice_equals_string(via, CONTENTS_VIA);
}

static bool is_id_byte(uint8_t byte)
{
    return isalnum(byte) || byte == '-' || byte == '_' || byte == '.' || byte == ':';
}

/* It becomes a part of a URL. */
static bool copy_id(struct slice bytes, char id[ID_BYTES])
{
    bool is_well = bytes.size > 0 && bytes.size < ID_BYTES;

    for (size_t i = 0; i < bytes.size && is_well; i++) {
        is_well = is_id_byte(bytes.data[i]);
        id[i] = (char)bytes.data[i];
    }
    if (is_well) {
        id[bytes.size] = '\0';
    }
    return is_well;
}

static struct contents_source source_of(const struct place *place, const struct catalog_full *full)
{
    struct contents_source source = {.repository = place->number};

    make_id(place, full, source.id);
    memcpy(source.directory, full->directory, sizeof source.directory);
    return source;
}

static void send_content(struct request *request)
{
    struct contents_source source = {.repository = 0};
    struct search search;

    if (find_full(request, &search)) {
        source = source_of(&search.place, &search.full);
        source.is_for_relay = is_forwarded(request);
    } else {
        find_other_node(request, source.api_address);
        if (source.api_address[0] == '\0' || !copy_id(search.wanted, source.id) ||
            is_forwarded(request)) {
            fail_to_find(request, "");
            return;
        }
    }
    download_backup(request, &source, false);
}

/* Without a leader, a node sends no newer data than a stale read could return. */
static void send_content_if_executed(struct request *request)
{
    struct search search;

    if (find_full(request, &search) && search.full.index <= request->check.applied_index) {
        send_content(request);
    } else {
        recheck_fail_unconfirmed(request);
    }
}

void archive_get_content(struct request *request)
{
    if (request_allows_parameters(request, no_parameters) && has_archive(request)) {
        recheck_wait(request, send_content, send_content_if_executed);
    }
}

/* --- A recent full backup, in place of a snapshot --- */

struct recent {
    uint64_t index;   /* A backup qualifies if it has this index, ... */
    uint64_t time_ms; /* ... or if its state is later than this. */
    uint64_t best_index;
    struct contents_source best;
};

/* After a rollback, a repository can hold backups of a discarded history. Only its writer checks
 * that, so a shared repository does not count. */
static bool look_for_recent(void *data, const struct place *place, const struct catalog_full *full)
{
    struct recent *recent = data;

    if (place->status.is_local && place->status.has_own_history && full->is_whole &&
        full->index > recent->best_index &&
        (full->index == recent->index || full->time_ms > recent->time_ms)) {
        recent->best_index = full->index;
        recent->best = source_of(place, full);
    }
    return true;
}

/* A stale read has no cluster time. The time of the last write could be days ago, and would make an
 * old backup look recent, so this node's clock is used. */
static uint64_t now_of(const struct view *view)
{
    const uint64_t now_ms = view->now_ms == 0 ? clock_wall_ms() : view->now_ms;

    return now_ms > view->state->time_ms ? now_ms : view->state->time_ms;
}

bool archives_answer_recent(struct request *request, const struct view *view, uint64_t max_age_ms)
{
    const uint64_t now_ms = now_of(view);
    struct recent recent = {.index = view->state->applied_index,
                            .time_ms = now_ms > max_age_ms ? now_ms - max_age_ms : 0};

    walk_fulls(request->thread, look_for_recent, &recent);
    if (recent.best_index > 0) {
        download_backup(request, &recent.best, true);
    }
    return recent.best_index > 0;
}

/* Answers at once: a full may take minutes. Each repository's "completed" reaches its "request". */
static void ask_for_backups(struct request *request)
{
    const struct archive *archive = node_archive(request->thread->node);
    struct response response = {.status = 202};
    struct buffer *text = &response.body;

    append_text(text, "{\"node\":", request->thread->name);
    buffer_append_string(text, ",\"repositories\":[");
    for (size_t i = 0; i < archive_count(archive); i++) {
        render_member_number(text, i == 0 ? "{\"number\":" : ",{\"number\":", i);
        render_member_number(text, ",\"request\":", archiver_ask(archive_at(archive, i)));
        buffer_append_byte(text, '}');
    }
    buffer_append_string(text, "]}");
    request_respond(request, &response);
}

void archives_post(struct request *request)
{
    if (request_allows_parameters(request, no_parameters) && conditions_are_absent(request) &&
        has_archive(request)) {
        /* Without a leader, a backup is needed most. */
        recheck_wait(request, ask_for_backups, ask_for_backups);
    }
}

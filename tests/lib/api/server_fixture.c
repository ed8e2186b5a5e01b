#include "tests/lib/api/server_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api/access/access.h"
#include "api/access/issuer_origins.h"
#include "api/access/key_refresher.h"
#include "api/dispatch/write.h"
#include "api/keys/recent_tokens.h"
#include "api/keys/user_tokens.h"
#include "api/thread/reads.h"
#include "api/thread/watches.h"
#include "api/workers/polls.h"
#include "base/core/memory.h"
#include "raft/node/node.h"
#include "storage/archive/archiver/archive.h"
#include "storage/archive/mirror/mirror.h"
#include "storage/kv/store.h"
#include "storage/machine/applier.h"
#include "storage/machine/totals.h"
#include "storage/snapshot/image_spool.h"
#include "storage/machine/warmer.h"
#include "tests/lib/api/client.h"
#include "tests/lib/base/patience.h"

struct fake_cluster fake_cluster;
struct server_kept server_kept;

/* What can be seen of the state, and the one who waits to see more. */
static uint64_t visible_revision;
static struct visibility_wait *visibility_wait;

/* --- Stand-ins for the cluster --- */

bool node_has_removed(struct node *node, uint64_t id)
{
    (void)node;
    (void)id;
    return false;
}

void node_status(struct node *node, struct node_status *status)
{
    (void)node;
    *status = (struct node_status){.causes = atomic_load(&fake_cluster.causes),
                                   .warnings = atomic_load(&fake_cluster.warnings),
                                   .clock_offset_ms = atomic_load(&fake_cluster.clock_offset_ms),
                                   .term = 7,
                                   .commit_index = 12,
                                   .applied_index = 9,
                                   .log_appends = 2,
                                   .log_append_nanoseconds = 1500000,
                                   .n_members = 1,
                                   .members = {{.name = "n1", .healthy = true}}};
    status->members[0].lag_ms = 1250;
    status->members[0].round_trip_ms = 80;
}

struct applier *node_applier(struct node *node)
{
    (void)node;
    return NULL;
}

void applier_statistics(const struct applier *applier, struct applier_statistics *statistics)
{
    (void)applier;
    *statistics = (struct applier_statistics){.flushes = 4};
}

void applier_visible(const struct applier *applier, struct applier_visible *visible)
{
    (void)applier;
    *visible = (struct applier_visible){.revision = visible_revision};
}

bool applier_wait_visible(struct applier *applier, struct visibility_wait *wait)
{
    (void)applier;
    assert_null(visibility_wait);
    if (wait->revision > visible_revision) {
        visibility_wait = wait;
    }
    return visibility_wait == NULL;
}

bool applier_wait_cancel(struct applier *applier, struct visibility_wait *wait)
{
    bool was_waiting = visibility_wait == wait;

    (void)applier;
    visibility_wait = NULL;
    return was_waiting;
}

void server_publish(void)
{
    struct visibility_wait *wait = visibility_wait;

    visible_revision++;
    visibility_wait = NULL;
    if (wait != NULL) {
        mailbox_post(wait->home, &wait->message);
    }
}

struct archive *node_archive(struct node *node)
{
    (void)node;
    return NULL;
}

size_t archive_count(const struct archive *archive)
{
    assert_null(archive);
    return 0;
}

size_t archive_statuses(const struct archive *archive,
                        struct archiver_status statuses[ARCHIVE_REPOSITORIES])
{
    (void)statuses;
    return archive_count(archive);
}

struct archiver *archive_at(const struct archive *archive, size_t i)
{
    fail_msg("archive %zu of %p", i, (const void *)archive);
    return NULL;
}

void archiver_status(struct archiver *archiver, struct archiver_status *status)
{
    fail_msg("status %p of %p", (void *)status, (void *)archiver);
}

struct mirror *node_mirror(struct node *node)
{
    (void)node;
    return atomic_load(&fake_cluster.mirror_lag_ms) == 0 ? NULL : (struct mirror *)&fake_cluster;
}

void mirror_status(struct mirror *mirror, struct mirror_status *status)
{
    assert_ptr_equal(mirror, &fake_cluster);
    *status = (struct mirror_status){.activity = MIRROR_WRITING,
                                     .revision = 77,
                                     .lag_revisions = 5,
                                     .lag_ms = atomic_load(&fake_cluster.mirror_lag_ms),
                                     .items = 3};
}

struct totals *node_totals(struct node *node)
{
    (void)node;
    return NULL;
}

bool totals_get(struct totals *totals, struct totals_sums *sums)
{
    fail_msg("%p of %p", (void *)sums, (void *)totals);
    return false;
}

bool totals_get_ranking(struct totals *totals, enum ranking_kind kind, struct ranking *ranking,
                        uint64_t *age_ms)
{
    *age_ms = 0;
    fail_msg("%p of %p, by %d", (void *)ranking, (void *)totals, (int)kind);
    return false;
}

struct image_spools *node_spools(struct node *node)
{
    (void)node;
    return NULL;
}

void image_spools_statistics(struct image_spools *spools,
                             struct image_spools_statistics *statistics)
{
    (void)spools;
    *statistics = (struct image_spools_statistics){.files = 3};
}

enum status store_statistics(struct store *store, struct store_statistics *statistics,
                             struct error *error)
{
    (void)store;
    (void)error;
    *statistics = (struct store_statistics){.used_bytes = 4096};
    return STATUS_OK;
}

struct warmer *warmer_open(struct store *store, const char *thread_name)
{
    (void)store;
    (void)thread_name;
    return NULL;
}

void warmer_close(struct warmer *warmer)
{
    (void)warmer;
}

void view_close(struct view *view)
{
    (void)view;
}

void user_tokens_destroy(struct user_tokens *tokens)
{
    (void)tokens; /* Nobody made any. */
}

void recent_tokens_close(struct recent_tokens *recent)
{
    (void)recent; /* Likewise. */
}

struct reads *reads_new(struct api_thread *thread)
{
    (void)thread;
    return NULL;
}

void writes_flush(struct writes *writes)
{
    (void)writes;
}

void reads_flush(struct reads *reads)
{
    (void)reads;
}

void reads_free(struct reads *reads)
{
    (void)reads;
}

struct key_refresher *key_refresher_new(struct api_thread *thread)
{
    (void)thread;
    return NULL;
}

void key_refresher_stop(struct key_refresher *refresher)
{
    (void)refresher;
}

void key_refresher_free(struct key_refresher *refresher)
{
    (void)refresher;
}

unsigned key_refresher_count_failing(struct key_refresher *refresher)
{
    (void)refresher;
    return 0;
}

struct writes *writes_new(struct api_thread *thread)
{
    (void)thread;
    return NULL;
}

void writes_free(struct writes *writes)
{
    (void)writes;
}

struct polls *polls_new(struct api_thread *thread)
{
    (void)thread;
    return NULL;
}

void node_set_reporter(struct node *node, const struct node_reporter *reporter)
{
    (void)node; /* It has no thread that would call the reporter. */
    (void)reporter;
}

void polls_free(struct polls *polls)
{
    (void)polls;
}

struct watches *watches_new(struct api_thread *thread)
{
    (void)thread;
    return NULL;
}

void watches_detach(struct watches *watches)
{
    (void)watches;
}

void watches_free(struct watches *watches)
{
    (void)watches;
}

struct issuer_origins *issuer_origins_new(void)
{
    return NULL;
}

void issuer_origins_free(struct issuer_origins *origins)
{
    (void)origins;
}

bool issuer_origins_have(struct api_thread *thread, struct slice origin)
{
    (void)thread;
    (void)origin;
    return false;
}

void access_call(struct request *request, struct route_handler handler)
{
    handler.call(request);
}

bool access_is_audited(const struct request *request, const struct response *response)
{
    (void)request;
    (void)response;
    return false;
}

void access_audit(const struct request *request, const struct response *response,
                  const char *address)
{
    (void)request;
    (void)response;
    (void)address;
}

/* --- Handlers --- */

void server_echo(struct request *request)
{
    struct response response = {.status = 200, .content_type = "text/plain", .is_exact = true};

    buffer_append_slice(&response.body, request->body);
    request_respond(request, &response);
}

static void on_gone(struct request *request)
{
    if (request == server_kept.newest && request_is_gone(request)) {
        (void)atomic_fetch_add(&server_kept.n_gone, 1);
    }
}

void server_keep(struct request *request)
{
    request->on_gone = on_gone;
    request->state = memory_new(8);
    server_kept.newest = request;
    (void)atomic_fetch_add(&server_kept.count, 1);
}

void server_answer_kept(struct request *request)
{
    struct response response = {.status = 200, .is_exact = true};

    if (server_kept.newest != NULL) {
        buffer_append_string(&response.body, "kept");
        atomic_store(&server_kept.was_gone, request_is_gone(server_kept.newest));
        request_respond(server_kept.newest, &response);
        server_kept.newest = NULL;
    }
    response = (struct response){.status = 204};
    request_respond(request, &response);
}

void server_turn(unsigned port, struct patience *patience)
{
    assert_true(patience_is_left(patience, 0));
    assert_int_equal(client_ask(port, LIVEZ), 200);
}

void server_await(unsigned port, atomic_uint *count, unsigned wanted)
{
    struct patience patience = patience_start();

    while (atomic_load(count) < wanted) {
        server_turn(port, &patience);
    }
}

void server_answer_when_kept(unsigned port)
{
    server_await(port, &server_kept.count, 1);
    assert_int_equal(client_ask(port, "POST /answer HTTP/1.1\r\n" HOST "\r\n"), 204);
}

/* --- Servers --- */

int server_reset(void **state)
{
    (void)state;
    server_kept.newest = NULL;
    atomic_store(&server_kept.count, 0);
    atomic_store(&server_kept.was_gone, false);
    atomic_store(&server_kept.n_gone, 0);
    atomic_store(&fake_cluster.causes, 0);
    atomic_store(&fake_cluster.warnings, 0);
    atomic_store(&fake_cluster.clock_offset_ms, 0);
    atomic_store(&fake_cluster.mirror_lag_ms, 0);
    return 0;
}

struct authority_file *server_authority;

struct connection_times server_patient_times(void)
{
    struct connection_times times = CONNECTION_TIMES_DEFAULT;

    times.head_ms = PATIENCE_MS;
    times.body_grace_ms = PATIENCE_MS;
    times.write_ms = PATIENCE_MS;
    times.linger_ms = PATIENCE_MS;
    return times;
}

struct server *server_start(const struct server_options *wanted)
{
    const struct connection_times times = server_patient_times();
    struct server_options options = *wanted;
    struct server *server = NULL;
    struct error error;

    options.name = "n1";
    options.version = "1.2.3";
    options.address = "127.0.0.1:0";
    options.authority = options.authority == NULL ? server_authority : options.authority;
    options.threads = options.threads == 0 ? 1 : options.threads;
    options.times = options.times == NULL ? &times : options.times;
    options.node = (struct node *)&fake_cluster;
    options.store = (struct store *)&fake_cluster;
    if (server_open(&options, &server, &error) != STATUS_OK) {
        fail_msg("%s", error.text);
    }
    return server;
}

struct server *server_start_plain(void)
{
    return server_start(&(struct server_options){0});
}

void server_stop(struct server *server)
{
    server_drain(server);
    server_close(server, 0);
}

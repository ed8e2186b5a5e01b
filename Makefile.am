# Everything is built from here. Each room of the house (docs/architecture.md) is a library of
# convenience; an arrow between rooms that turns back fails "make check-includes".
#
# The lists are sorted, a module a line. A program without _SOURCES here is built from the one file of
# its name; the linker takes what it uses from the libraries.

AM_CPPFLAGS = -iquote $(top_srcdir) -DHOLDFAST_VERSION='"$(PACKAGE_VERSION)"' \
	-DHOLDFAST_SOURCE='"$(top_srcdir)"' \
	$(RAFT_CFLAGS) $(UV_CFLAGS) $(LMDB_CFLAGS) $(JANSSON_CFLAGS) $(CONFUSE_CFLAGS) \
	$(XXHASH_CFLAGS) $(ZSTD_CFLAGS) $(CRYPTO_CFLAGS) $(LLHTTP_CFLAGS) $(CURL_CFLAGS) $(PQ_CFLAGS)
AM_CFLAGS = $(HOLDFAST_CFLAGS) $(SANITIZERS)
AM_LDFLAGS = $(SANITIZERS) -pthread -Wl,--as-needed

bin_PROGRAMS = holdfast holdfast-bench
sbin_PROGRAMS = holdfastd
noinst_PROGRAMS = tools/compare/bench-delivery tools/compare/bench-floor tools/compare/bench-handshakes
if HAVE_NGHTTP2
noinst_PROGRAMS += tools/compare/bench-etcd
endif
noinst_LIBRARIES = libapi.a libbase.a libraftroom.a libstorage.a libtools.a
EXTRA_PROGRAMS =
EXTRA_DIST = .clang-format .clang-tidy LICENSE README.md api/README.md daemon/README.md deploy docs \
	raft/README.md ruff.toml storage/README.md storage/archive/README.md storage/tasks/README.md tools/README.md \
	tools/bench-compare tools/compare/bench-compare tools/compare/bench-recovery tools/compare/bench-feeds.sh tools/compare/bench-load.sh tools/compare/bench-patches.sh tools/bench-recovery tools/compare/bench-replace.sh \
	tools/check-execution tools/check-includes tools/configure-in tools/dev tools/free-ports.sh tools/lint tools/run-nodes tools/run-tests
CLEANFILES =

# --- base: the floor ------------------------------------------------------------------------------

libbase_a_SOURCES = \
	base/net/acceptor.c base/net/acceptor.h \
	base/net/address.c base/net/address.h \
	base/net/authority.c base/net/authority.h \
	base/net/authority_file.c base/net/authority_file.h \
	base/core/backoff.c base/core/backoff.h \
	base/os/backtrace.c base/os/backtrace.h \
	base/core/budget.c base/core/budget.h \
	base/core/buffer.c base/core/buffer.h \
	base/text/calendar.c base/text/calendar.h \
	base/net/certificate.c base/net/certificate.h \
	base/core/check.c base/core/check.h \
	base/os/clock.c base/os/clock.h \
	base/text/cron.c base/text/cron.h \
	base/core/error.c base/core/error.h \
	base/net/exchange.c base/net/exchange.h \
	base/os/files.c base/os/files.h \
	base/text/flags.c base/text/flags.h \
	base/text/grammar.c base/text/grammar.h \
	base/core/heap.c base/core/heap.h \
	base/text/hex.c base/text/hex.h \
	base/os/interposed.c base/os/interposed.h \
	base/net/invitation.c base/net/invitation.h \
	base/core/limits.h \
	base/os/log.c base/os/log.h \
	base/net/lookup.c base/net/lookup.h \
	base/os/mailbox.c base/os/mailbox.h \
	base/core/memory.c base/core/memory.h \
	base/os/mounts.c base/os/mounts.h \
	base/core/mutation.c base/core/mutation.h \
	base/net/node_token.c base/net/node_token.h \
	base/core/pace.c base/core/pace.h \
	base/text/percent.c base/text/percent.h \
	base/text/quantity.c base/text/quantity.h \
	base/core/queue.h \
	base/os/saved_text.c base/os/saved_text.h \
	base/core/shortage.c base/core/shortage.h \
	base/core/slice.h \
	base/text/suggestion.c base/text/suggestion.h \
	base/os/thread.c base/os/thread.h \
	base/text/timestamp.c base/text/timestamp.h \
	base/net/tls.c base/net/tls.h \
	base/os/usage.c base/os/usage.h \
	base/text/utf8.c base/text/utf8.h \
	base/text/uuid.c base/text/uuid.h \
	base/os/wakeup.c base/os/wakeup.h \
	base/os/watchdog.c base/os/watchdog.h \
	base/core/wire.c base/core/wire.h \
	base/text/word_list.c base/text/word_list.h \
	base/os/zone.c base/os/zone.h \
	base/text/zone_rule.c base/text/zone_rule.h

# --- storage: the state ---------------------------------------------------------------------------

libstorage_a_SOURCES = \
	storage/machine/applier.c storage/machine/applier.h \
	storage/archive/backup/ahead.c storage/archive/backup/ahead.h \
	storage/archive/archiver/archive.c storage/archive/archiver/archive.h \
	storage/archive/archiver/archiver.c storage/archive/archiver/archiver.h \
	storage/archive/archiver/archiver_chain.c \
	storage/archive/archiver/archiver_history.c \
	storage/archive/archiver/archiver_lag.c \
	storage/archive/archiver/archiver_loss.c \
	storage/archive/archiver/archiver_merge.c \
	storage/archive/archiver/archiver_private.h \
	storage/archive/archiver/archiver_prune.c \
	storage/archive/archiver/archiver_upkeep.c \
	storage/archive/s3/aws_credentials.c storage/archive/s3/aws_credentials.h \
	storage/archive/s3/aws_endpoints.c storage/archive/s3/aws_endpoints.h \
	storage/archive/s3/aws_key.c \
	storage/archive/s3/aws_secret.c storage/archive/s3/aws_secret.h \
	storage/archive/backup/catalog.c storage/archive/backup/catalog.h \
	storage/archive/backup/catalog_order.c \
	storage/archive/backup/contents.c storage/archive/backup/contents.h \
	storage/archive/backup/copy.c storage/archive/backup/copy.h \
	storage/archive/backup/delta.c storage/archive/backup/delta.h \
	storage/archive/repository/directory.c \
	storage/archive/backup/full.c storage/archive/backup/full.h storage/archive/archiver/full_due.c \
	storage/archive/archiver/full_due.h \
	storage/archive/backup/manifest.c storage/archive/backup/manifest.h \
	storage/archive/backup/marks.c storage/archive/backup/marks.h \
	storage/archive/repository/master_keys.c storage/archive/repository/master_keys.h \
	storage/archive/backup/merge.c storage/archive/backup/merge.h \
	storage/archive/mirror/mirror.c storage/archive/mirror/mirror.h \
	storage/archive/mirror/mirror_batch.c storage/archive/mirror/mirror_batch.h \
	storage/archive/mirror/mirror_reader.c storage/archive/mirror/mirror_reader.h \
	storage/archive/mirror/mirror_round.c storage/archive/mirror/mirror_round.h \
	storage/archive/mirror/mirror_sink.h \
	storage/archive/mirror/mirror_tables.c storage/archive/mirror/mirror_tables.h \
	storage/archive/mirror/mirror_transaction.c storage/archive/mirror/mirror_transaction.h \
	storage/archive/mirror/mirror_walk.c storage/archive/mirror/mirror_walk.h \
	storage/archive/repository/names.c storage/archive/repository/names.h \
	storage/archive/repository/object.c storage/archive/repository/object.h \
	storage/archive/postgres/postgres.c storage/archive/postgres/postgres.h \
	storage/archive/postgres/postgres_connection.c storage/archive/postgres/postgres_connection.h \
	storage/archive/postgres/postgres_errors.c storage/archive/postgres/postgres_errors.h \
	storage/archive/postgres/postgres_schema.c storage/archive/postgres/postgres_schema.h \
	storage/archive/postgres/postgres_statement.c storage/archive/postgres/postgres_statement.h \
	storage/archive/postgres/postgres_tables.c storage/archive/postgres/postgres_tables.h \
	storage/archive/postgres/postgres_targets.c storage/archive/postgres/postgres_targets.h \
	storage/archive/postgres/postgres_upload.c storage/archive/postgres/postgres_upload.h \
	storage/archive/postgres/postgres_url.c storage/archive/postgres/postgres_url.h \
	storage/archive/backup/prune.c storage/archive/backup/prune.h \
	storage/archive/repository/repository.c storage/archive/repository/repository.h \
	storage/archive/repository/repository_private.h \
	storage/archive/backup/restore.c storage/archive/backup/restore.h \
	storage/archive/backup/restore_private.h \
	storage/archive/backup/restore_replay.c \
	storage/archive/backup/retention.c storage/archive/backup/retention.h \
	storage/archive/s3/s3.c storage/archive/s3/s3.h \
	storage/archive/s3/s3_answer.c storage/archive/s3/s3_answer.h \
	storage/archive/s3/s3_call.c storage/archive/s3/s3_call.h \
	storage/archive/s3/s3_create.c storage/archive/s3/s3_create.h \
	storage/archive/s3/s3_settings.c storage/archive/s3/s3_settings.h \
	storage/archive/s3/sigv4.c storage/archive/s3/sigv4.h \
	storage/archive/s3/xml.c storage/archive/s3/xml.h \
	storage/kv/bulk.c storage/kv/bulk.h \
	storage/machine/catch_up.c storage/machine/catch_up.h \
	storage/state/change.c storage/state/change.h \
	storage/schema/command.c storage/schema/command.h \
	storage/kv/cursor.c \
	storage/json/document.c storage/json/document.h \
	storage/nouns/draft.c storage/nouns/draft.h \
	storage/schema/entry.c storage/schema/entry.h \
	storage/nouns/erasure.c storage/nouns/erasure.h \
	storage/nouns/event.c storage/nouns/event.h \
	storage/nouns/event_log.c storage/nouns/event_log.h \
	storage/state/execution.c storage/state/execution.h \
	storage/state/expiry.c storage/state/expiry.h \
	storage/schema/feature.c storage/schema/feature.h \
	storage/kv/flush.c \
	storage/kv/front.c \
	storage/kv/gap.c storage/kv/gap.h \
	storage/nouns/idempotency.c storage/nouns/idempotency.h \
	storage/nouns/get.c \
	storage/snapshot/image.c storage/snapshot/image.h \
	storage/snapshot/image_export.c storage/snapshot/image_export.h \
	storage/snapshot/image_file.c storage/snapshot/image_file.h \
	storage/snapshot/image_import.c storage/snapshot/image_import.h \
	storage/snapshot/image_spool.c storage/snapshot/image_spool.h \
	storage/snapshot/image_spool_make.c \
	storage/snapshot/image_spool_private.h \
	storage/nouns/issuer.c storage/nouns/issuer.h \
	storage/nouns/item.c storage/nouns/item.h storage/state/item_record.c storage/state/item_record.h \
	storage/machine/journal.c storage/machine/journal.h \
	storage/machine/journal_files.c storage/machine/journal_files.h \
	storage/json/jsontext.c storage/json/jsontext.h \
	storage/json/jsontext_token.c \
	storage/schema/keys.c storage/schema/keys.h \
	storage/machine/machine.c storage/machine/machine.h \
	storage/nouns/maintenance.c storage/nouns/maintenance.h \
	storage/nouns/member.c \
	storage/kv/memtable.c storage/kv/memtable.h \
	storage/state/merge.c storage/state/merge.h \
	storage/state/metadata.c storage/state/metadata.h \
	storage/nouns/namespace.c storage/nouns/namespace.h \
	storage/nouns/noun.c storage/nouns/noun.h \
	storage/schema/operation.c storage/schema/operation.h \
	storage/schema/operation_codec.c storage/schema/operation_codec.h \
	storage/json/outline.c storage/json/outline.h \
	storage/kv/paced_writes.c storage/kv/paced_writes.h \
	storage/json/patch.c storage/json/patch.h \
	storage/schema/preconditions.c storage/schema/preconditions.h \
	storage/schema/origin.c storage/schema/origin.h \
	storage/schema/quota.c storage/schema/quota.h \
	storage/machine/rates.c storage/machine/rates.h \
	storage/machine/rebase.c storage/machine/rebase.h \
	storage/kv/read_ahead.c storage/kv/read_ahead.h \
	storage/kv/record.c storage/kv/record.h \
	storage/machine/replay.c storage/machine/replay.h \
	storage/schema/result.c storage/schema/result.h \
	storage/json/rewrite.c storage/json/rewrite.h \
	storage/schema/rights.c storage/schema/rights.h \
	storage/kv/row_format.c storage/kv/row_format.h \
	storage/schema/rows.c storage/schema/rows.h \
	storage/kv/scrub.c storage/kv/scrub.h \
	storage/nouns/session.c storage/nouns/session.h \
	storage/nouns/session_index.c storage/nouns/session_index.h \
	storage/nouns/session_user.c storage/nouns/session_user.h \
	storage/machine/step.c storage/machine/step.h \
	storage/kv/store.c storage/kv/store.h \
	storage/kv/store_private.h \
	storage/tasks/agent.c storage/tasks/agent.h \
	storage/schema/tasks/codec.c \
	storage/tasks/create.c \
	storage/schema/tasks/fields.h \
	storage/tasks/held.c storage/tasks/held.h \
	storage/tasks/instance.c storage/tasks/instance.h \
	storage/tasks/life.c storage/tasks/life.h \
	storage/tasks/look.c storage/tasks/look.h \
	storage/tasks/owner.c storage/tasks/owner.h \
	storage/tasks/poll.c \
	storage/schema/tasks/result.c storage/schema/tasks/result.h \
	storage/schema/tasks/rows.c storage/schema/tasks/rows.h \
	storage/tasks/schedule.c storage/tasks/schedule.h \
	storage/tasks/steps.c \
	storage/tasks/task.c storage/tasks/task.h \
	storage/kv/throttle.c storage/kv/throttle.h \
	storage/nouns/token.c storage/nouns/token.h \
	storage/machine/totals.c storage/machine/totals.h \
	storage/kv/txn.c \
	storage/state/view.c storage/state/view.h storage/state/view_walk.h \
	storage/kv/volume.c storage/kv/volume.h

# --- raft: agreement ------------------------------------------------------------------------------

libraftroom_a_SOURCES = \
	raft/agreement/agreement.c raft/agreement/agreement.h \
	raft/agreement/agreement_backlog.c \
	raft/agreement/agreement_drafts.c \
	raft/agreement/agreement_execution.c \
	raft/agreement/agreement_features.c \
	raft/agreement/agreement_joining.c \
	raft/agreement/agreement_leading.c \
	raft/agreement/agreement_leases.c \
	raft/agreement/agreement_members.c \
	raft/agreement/agreement_private.h \
	raft/agreement/agreement_reads.c \
	raft/agreement/agreement_states.c \
	raft/agreement/agreement_succession.c \
	raft/agreement/agreement_watch.c \
	raft/seam/allocator.c raft/seam/allocator.h \
	raft/protocols/backlog.c raft/protocols/backlog.h \
	raft/agreement/batch.c raft/agreement/batch.h \
	raft/members/bootstrap.c raft/members/bootstrap.h \
	raft/net/channel.c raft/net/channel.h \
	raft/protocols/cluster_time.c raft/protocols/cluster_time.h \
	raft/protocols/comparison.c raft/protocols/comparison.h \
	raft/net/dial.c raft/net/dial.h \
	raft/log/disk.c raft/log/disk.h \
	raft/recovery/donor_link.c raft/recovery/donor_link.h \
	raft/model/draft_table.c raft/model/draft_table.h \
	raft/protocols/drafts.c raft/protocols/drafts.h \
	raft/members/forming.c raft/members/forming.h \
	raft/model/frame.c raft/model/frame.h \
	raft/model/identity.c raft/model/identity.h \
	raft/node/inbox.c raft/node/inbox.h \
	raft/model/initial_cluster.c raft/model/initial_cluster.h \
	raft/members/joining.c raft/members/joining.h \
	raft/protocols/journal_need.c raft/protocols/journal_need.h \
	raft/net/known_places.c raft/net/known_places.h \
	raft/protocols/lease_table.c raft/protocols/lease_table.h \
	raft/protocols/due_schedules.c raft/protocols/due_schedules.h \
	raft/protocols/timekeeper.c raft/protocols/timekeeper.h \
	raft/log/loaded.c raft/log/loaded.h \
	raft/members/level_age.c raft/members/level_age.h \
	raft/seam/log_age.c raft/seam/log_age.h \
	raft/log/log_submitter.c raft/log/log_submitter.h \
	raft/model/member_name.c raft/model/member_name.h \
	raft/members/members.c raft/members/members.h \
	raft/seam/messages.c raft/seam/messages.h \
	raft/members/membership.c raft/members/membership.h \
	raft/members/membership_judge.c \
	raft/members/membership_replace.c \
	raft/members/membership_restart.c \
	raft/members/membership_table.c \
	raft/node/node.c raft/node/node.h \
	raft/node/node_archive.c \
	raft/node/node_identity.c \
	raft/node/node_messages.c \
	raft/node/node_parts.c \
	raft/node/node_private.h \
	raft/node/node_state.c \
	raft/log/nowhere.c raft/log/nowhere.h \
	raft/recovery/offline.c raft/recovery/offline.h \
	raft/recovery/offline_members.c raft/recovery/offline_members.h \
	raft/net/peer.c raft/net/peer.h raft/net/peer_private.h \
	raft/net/peer_guests.c \
	raft/net/peer_keys.c raft/net/peer_keys.h \
	raft/log/pointers.c raft/log/pointers.h \
	raft/log/preallocation.c raft/log/preallocation.h \
	raft/node/presence.c raft/node/presence.h \
	raft/log/promise.c raft/log/promise.h \
	raft/protocols/proposer.c raft/protocols/proposer.h \
	raft/protocols/read_index.c raft/protocols/read_index.h \
	raft/recovery/received.c raft/recovery/received.h \
	raft/seam/seam.c raft/seam/seam.h \
	raft/seam/seam_io.c \
	raft/seam/seam_members.c \
	raft/seam/seam_private.h \
	raft/seam/seam_receive.c \
	raft/seam/seam_send.c \
	raft/seam/seed.c raft/seam/seed.h \
	raft/log/segments.c raft/log/segments.h \
	raft/recovery/state_receiver.c raft/recovery/state_receiver.h \
	raft/recovery/state_sender.c raft/recovery/state_sender.h \
	raft/recovery/state_transfer.c raft/recovery/state_transfer.h \
	raft/recovery/step_receiver.c raft/recovery/step_receiver.h \
	raft/log/temporary_file.c raft/log/temporary_file.h \
	raft/seam/transport.c raft/seam/transport.h \
	raft/members/warnings.c raft/members/warnings.h \
	raft/node/watcher.c raft/node/watcher.h

# --- api: what clients see ------------------------------------------------------------------------

libapi_a_SOURCES = \
	api/access/access.c api/access/access.h \
	api/access/scope.c api/access/scope.h \
	api/admin/archives.c api/metrics/archives.h \
	api/workers/agents.c \
	api/http/arena.c api/http/arena.h \
	api/http/base64.c api/http/base64.h \
	api/http/body_source.h \
	api/admin/cluster.c \
	api/thread/cluster_warnings.c api/thread/cluster_warnings.h \
	api/streams/change_feed.c \
	api/access/caller.c api/access/caller.h \
	api/keys/certificate_files.c api/keys/certificate_files.h \
	api/keys/certificates.c api/keys/certificates.h \
	api/workers/claims.c \
	api/thread/client_rates.c api/thread/client_rates.h \
	api/server/client_socket.c api/server/client_socket.h \
	api/server/connection.c api/server/connection.h \
	api/server/connection_output.c \
	api/server/connection_private.h \
	api/server/connections.c \
	api/thread/context.h \
	api/access/cors.c api/access/cors.h \
	api/input/cursor.c api/input/cursor.h \
	api/thread/deadlines.c api/thread/deadlines.h \
	api/data/erasures.c \
	api/streams/draft_follower.c api/streams/draft_follower.h \
	api/streams/drafts.c \
	api/streams/event_stream.c \
	api/data/events.c \
	api/input/fields.c api/input/fields.h \
	api/dispatch/handlers.h \
	api/server/health.c \
	api/access/host.c api/access/host.h \
	api/http/http.c api/http/http.h \
	api/admin/images.c api/admin/images.h \
	api/input/input.c api/input/input.h \
	api/admin/issuer_fields.c api/admin/issuer_fields.h \
	api/access/issuer_origins.c api/access/issuer_origins.h \
	api/admin/issuers.c \
	api/data/items.c \
	api/data/items_by_key.c \
	api/keys/jwt.c api/keys/jwt.h \
	api/keys/jwt_key_files.c api/keys/jwt_key_files.h \
	api/keys/jwt_keys.c api/keys/jwt_keys.h \
	api/keys/known_issuers.c api/keys/known_issuers.h \
	api/server/listener.c api/server/listener.h \
	api/thread/late_refusal.c api/thread/late_refusal.h \
	api/streams/live_body.c api/streams/live_body.h \
	api/admin/members.c \
	api/metrics/metrics.c api/metrics/metrics.h \
	api/metrics/metrics_archive.c \
	api/metrics/metrics_mirror.c \
	api/metrics/metrics_node.c api/metrics/metrics_node.h \
	api/metrics/metrics_process.c \
	api/metrics/metrics_state.c \
	api/metrics/mirrors.h \
	api/data/namespaces.c \
	api/server/openapi.c \
	api/dispatch/operations.h \
	api/render/page.c api/render/page.h \
	api/input/place.c api/input/place.h \
	api/input/params.c api/input/params.h \
	api/workers/poll_requests.c \
	api/workers/poll_shares.c api/workers/poll_shares.h \
	api/workers/poll_turns.c api/workers/poll_turns.h \
	api/workers/polls.c api/workers/polls.h \
	api/http/problem.c api/http/problem.h \
	api/http/problem_pages.c \
	api/access/proxies.c api/access/proxies.h \
	api/input/ranges.c api/input/ranges.h \
	api/thread/reads.c api/thread/reads.h \
	api/keys/recent_tokens.c api/keys/recent_tokens.h \
	api/render/render.c api/render/render.h \
	api/render/render_issuers.c api/render/render_issuers.h \
	api/render/render_tasks.c api/render/render_tasks.h \
	api/render/render_tokens.c api/render/render_tokens.h \
	api/http/request.c api/http/request.h \
	api/http/response.c api/http/response.h \
	api/dispatch/router.c api/dispatch/router.h \
	api/server/routes.c \
	api/server/server.c api/server/server.h \
	api/workers/schedule_fields.c api/workers/schedule_fields.h \
	api/workers/schedules.c \
	api/data/sessions.c \
	api/admin/snapshot.c \
	api/thread/subscription.c api/thread/subscription.h \
	api/workers/task_fields.c api/workers/task_fields.h \
	api/streams/task_follower.c api/streams/task_follower.h \
	api/workers/tasks.c \
	api/admin/token_fields.c api/admin/token_fields.h \
	api/admin/tokens.c \
	api/data/transaction_reads.c api/data/transaction_reads.h \
	api/data/transactions.c \
	api/keys/user_tokens.c api/keys/user_tokens.h \
	api/thread/watches.c api/thread/watches.h \
	api/input/words.c api/input/words.h \
	api/workers/worker_fields.c api/workers/worker_fields.h \
	api/dispatch/write.c api/dispatch/write.h \
	api/render/write_render.c
# Its bytes are part of the program.
api/server/openapi.$(OBJEXT): $(top_srcdir)/docs/openapi.json

if LLHTTP_FROM_SOURCES
# The package installs sources only; they are compiled as they are.
noinst_LIBRARIES += libllhttp.a
libllhttp_a_SOURCES =
libllhttp_a_LIBADD = llhttp-llhttp.o llhttp-api.o llhttp-http.o
LLHTTP_LIBRARY = libllhttp.a
COMPILE_LLHTTP = $(AM_V_CC)$(CC) $(LLHTTP_CFLAGS) -DLLHTTP_STRICT_MODE=1 $(SANITIZERS) $(CFLAGS) -c -o $@
llhttp-llhttp.o: $(LLHTTP_SOURCES)/llhttp.c
	$(COMPILE_LLHTTP) $(LLHTTP_SOURCES)/llhttp.c
llhttp-api.o: $(LLHTTP_SOURCES)/api.c
	$(COMPILE_LLHTTP) $(LLHTTP_SOURCES)/api.c
llhttp-http.o: $(LLHTTP_SOURCES)/http.c
	$(COMPILE_LLHTTP) $(LLHTTP_SOURCES)/http.c
CLEANFILES += $(libllhttp_a_LIBADD)
else
LLHTTP_LIBRARY = $(LLHTTP_LIBS)
endif

# --- programs -------------------------------------------------------------------------------------

# The rooms and what they stand on, in the order of their arrows.
ROOMS = libapi.a $(LLHTTP_LIBRARY) libraftroom.a libstorage.a libbase.a $(RAFT_LIBS) $(LMDB_LIBS) \
	$(JANSSON_LIBS) $(XXHASH_LIBS) $(ZSTD_LIBS) $(CRYPTO_LIBS) $(CURL_LIBS) $(PQ_LIBS) $(UV_LIBS) \
	$(CONFUSE_LIBS) -lm

# Also tested by themselves: no library has them.
SETTINGS = \
	daemon/config_file.c daemon/config_file.h \
	daemon/config_text.c daemon/config_text.h \
	daemon/options.c daemon/options.h \
	daemon/setting.c daemon/setting.h

holdfastd_SOURCES = \
	daemon/encryption.c daemon/encryption.h \
	daemon/join.c daemon/join.h \
	daemon/main.c \
	daemon/options_help.c \
	daemon/resources.c daemon/resources.h \
	daemon/signals.c daemon/signals.h \
	daemon/start.c daemon/start.h \
	daemon/supervisor.c daemon/supervisor.h \
	$(SETTINGS)
holdfastd_LDADD = $(ROOMS)

libtools_a_SOURCES = \
	tools/client/authorization.c tools/client/authorization.h \
	tools/bench/bench_connection.c tools/bench/bench_connection.h \
	tools/bench/bench_failover.c tools/bench/bench_failover.h \
	tools/bench/bench_load.c tools/bench/bench_load.h \
	tools/bench/bench_options.c tools/bench/bench_options.h \
	tools/bench/bench_report.c tools/bench/bench_report.h \
	tools/bench/bench_request.c tools/bench/bench_request.h \
	tools/bench/bench_tasks.c tools/bench/bench_tasks.h \
	tools/bench/bench_ticker.c tools/bench/bench_ticker.h \
	tools/bench/bench_work.c tools/bench/bench_work.h \
	tools/commands/cli_access.c tools/commands/cli_access.h \
	tools/backup/cli_archive.c tools/backup/cli_archive.h \
	tools/backup/cli_archive_copy.c \
	tools/backup/cli_archive_full.c \
	tools/backup/cli_archive_prune.c \
	tools/client/cli_client.c tools/client/cli_client.h \
	tools/cli/cli_command.c tools/cli/cli_command.h \
	tools/cli/cli_completion.c \
	tools/client/cli_download.c tools/client/cli_download.h \
	tools/commands/cli_follow.c \
	tools/cli/cli_help.c \
	tools/commands/cli_invite.c \
	tools/commands/cli_issuer.c \
	tools/commands/cli_item.c \
	tools/commands/cli_member.c \
	tools/commands/cli_namespace.c \
	tools/backup/cli_offline.c \
	tools/cli/cli_options.c tools/cli/cli_options.h \
	tools/commands/cli_ping.c \
	tools/client/cli_problem.c tools/client/cli_problem.h \
	tools/client/cli_progress.c tools/client/cli_progress.h \
	tools/client/cli_retry.c tools/client/cli_retry.h \
	tools/cli/cli_run.c tools/cli/cli_run.h \
	tools/commands/cli_session.c \
	tools/backup/cli_snapshot.c tools/backup/cli_snapshot.h \
	tools/backup/cli_snapshot_save.c \
	tools/backup/cli_snapshot_stream.c \
	tools/commands/cli_status.c \
	tools/client/cli_table.c tools/client/cli_table.h \
	tools/commands/cli_task.c \
	tools/client/cli_text.c tools/client/cli_text.h \
	tools/commands/cli_tls.c \
	tools/commands/cli_token.c \
	tools/commands/cli_user.c \
	tools/backup/data_owner.c tools/backup/data_owner.h \
	tools/client/endpoint.h \
	tools/bench/histogram.c tools/bench/histogram.h \
	tools/commands/issuer_keys.c tools/commands/issuer_keys.h \
	tools/client/node_socket.c tools/client/node_socket.h \
	tools/client/output_file.c tools/client/output_file.h
holdfast_SOURCES = tools/commands/holdfast.c
holdfast_LDADD = libtools.a $(ROOMS)
holdfast_bench_SOURCES = tools/bench/holdfast-bench.c
holdfast_bench_LDADD = libtools.a $(ROOMS)
tools_compare_bench_delivery_SOURCES = tools/compare/bench-delivery.c
tools_compare_bench_delivery_LDADD = libbase.a
tools_compare_bench_etcd_SOURCES = tools/compare/bench-etcd.c
tools_compare_bench_etcd_CFLAGS = $(AM_CFLAGS) $(NGHTTP2_CFLAGS)
tools_compare_bench_etcd_LDADD = libtools.a libbase.a $(NGHTTP2_LIBS)
tools_compare_bench_floor_SOURCES = tools/compare/bench-floor.c
tools_compare_bench_floor_LDADD = libbase.a
tools_compare_bench_handshakes_SOURCES = tools/compare/bench-handshakes.c
tools_compare_bench_handshakes_LDADD = libbase.a $(CRYPTO_LIBS)

# --- tests ----------------------------------------------------------------------------------------

# What several tests use. Every program below is linked with it, and with all of the product.
EXTRA_LIBRARIES = tests/lib/libtests.a tests/sim/libsim.a
CLEANFILES += $(EXTRA_LIBRARIES)
LDADD = tests/lib/libtests.a libtools.a $(ROOMS) $(CMOCKA_LIBS)
tests_lib_libtests_a_SOURCES = \
	tests/lib/api/api_fixture.c tests/lib/api/api_fixture.h \
	tests/lib/archive/archive_chain.c tests/lib/archive/archive_chain.h \
	tests/lib/archive/archive_fixture.c tests/lib/archive/archive_fixture.h \
	tests/lib/servers/archive_place.c tests/lib/servers/archive_place.h \
	tests/lib/load/archive_watch.c tests/lib/load/archive_watch.h \
	tests/lib/cluster/archived_cluster.c tests/lib/cluster/archived_cluster.h \
	tests/lib/servers/browser.c tests/lib/servers/browser.h \
	tests/lib/api/cli_fixture.c tests/lib/api/cli_fixture.h \
	tests/lib/cluster/cluster.c tests/lib/cluster/cluster.h \
	tests/lib/base/command_line.c tests/lib/base/command_line.h \
	tests/lib/base/deadline.c tests/lib/base/deadline.h \
	tests/lib/faults/disk_counts.h \
	tests/lib/raft/disk_fixture.c tests/lib/raft/disk_fixture.h \
	tests/lib/storage/event_fixture.c tests/lib/storage/event_fixture.h \
	tests/lib/cluster/event_log_client.c tests/lib/cluster/event_log_client.h \
	tests/lib/storage/execution_fixture.c tests/lib/storage/execution_fixture.h \
	tests/lib/cluster/expect.c tests/lib/cluster/expect.h \
	tests/lib/base/fault.c tests/lib/base/fault.h \
	tests/lib/faults/faulty_disk.c tests/lib/faults/faulty_disk.h \
	tests/lib/base/golden.c tests/lib/base/golden.h \
	tests/lib/base/fstab.c tests/lib/base/fstab.h \
	tests/lib/cluster/http_client.c tests/lib/cluster/http_client.h \
	tests/lib/api/jwt_issuer.c tests/lib/api/jwt_issuer.h \
	tests/lib/raft/lease_fixture.c tests/lib/raft/lease_fixture.h \
	tests/lib/load/linearizability.c tests/lib/load/linearizability.h \
	tests/lib/storage/log_model.c tests/lib/storage/log_model.h \
	tests/lib/load/logs.c tests/lib/load/logs.h \
	tests/lib/cluster/member_changes.c tests/lib/cluster/member_changes.h \
	tests/lib/archive/merge_fixture.c tests/lib/archive/merge_fixture.h \
	tests/lib/archive/mirror_fixture.c tests/lib/archive/mirror_fixture.h \
	tests/lib/archive/mirror_model.c tests/lib/archive/mirror_model.h \
	tests/lib/archive/mirror_rows.c tests/lib/archive/mirror_rows.h \
	tests/lib/archive/mirror_rows_tables.c \
	tests/lib/faults/network.c tests/lib/faults/network.h \
	tests/lib/raft/offline_fixture.c tests/lib/raft/offline_fixture.h \
	tests/lib/api/openapi_comparison.c tests/lib/api/openapi_comparison.h \
	tests/lib/raft/peer_fixture.c tests/lib/raft/peer_fixture.h \
	tests/lib/base/ports.c tests/lib/base/ports.h \
	tests/lib/servers/postgres_fixture.c tests/lib/servers/postgres_fixture.h \
	tests/lib/servers/postgres_server.c tests/lib/servers/postgres_server.h \
	tests/lib/base/process.c tests/lib/base/process.h \
	tests/lib/load/registers.c tests/lib/load/registers.h \
	tests/lib/faults/relay.c tests/lib/faults/relay.h \
	tests/lib/cluster/releases.c tests/lib/cluster/releases.h \
	tests/lib/archive/repository_contract.c tests/lib/archive/repository_contract.h \
	tests/lib/servers/rgw_server.c tests/lib/servers/rgw_server.h \
	tests/lib/archive/s3_fixture.c tests/lib/archive/s3_fixture.h \
	tests/lib/archive/s3_stub.c tests/lib/archive/s3_stub.h \
	tests/lib/base/random_json.c tests/lib/base/random_json.h \
	tests/lib/cluster/sample_data.c tests/lib/cluster/sample_data.h \
	tests/lib/base/scratch.c tests/lib/base/scratch.h \
	tests/lib/cluster/served_cluster.c tests/lib/cluster/served_cluster.h \
	tests/lib/base/split_key_update.c tests/lib/base/split_key_update.h \
	tests/lib/storage/state.c tests/lib/storage/state.h \
	tests/lib/storage/task_fixture.c tests/lib/storage/task_fixture.h \
	tests/lib/storage/state_work.c tests/lib/storage/state_work.h \
	tests/lib/api/stub_server.c tests/lib/api/stub_server.h \
	tests/lib/storage/tree_merge.c tests/lib/storage/tree_merge.h \
	tests/lib/base/two_addresses.c tests/lib/base/two_addresses.h \
	tests/lib/load/under_load.c tests/lib/load/under_load.h \
	tests/lib/cluster/users_fixture.c tests/lib/cluster/users_fixture.h \
	tests/lib/storage/walked_counters.c tests/lib/storage/walked_counters.h \
	tests/lib/load/writers.c tests/lib/load/writers.h

# One program per module: tests/unit/test_NAME.c.
unit_tests = \
	tests/sim/test_backlog \
	tests/sim/test_leaders \
	tests/sim/test_leases \
	tests/sim/test_lost_disks \
	tests/sim/test_restarts \
	tests/sim/test_seam \
	tests/sim/test_sim \
	tests/unit/base/net/test_acceptor \
	tests/unit/api/access/test_access \
	tests/unit/base/net/test_address \
	tests/unit/storage/machine/test_applier \
	tests/unit/storage/archive/archiver/test_archive \
	tests/unit/storage/archive/backup/test_archive_ahead \
	tests/unit/storage/archive/backup/test_archive_chain \
	tests/unit/storage/archive/backup/test_archive_damage \
	tests/unit/storage/archive/repository/test_archive_directory \
	tests/unit/storage/archive/archiver/test_archive_lag \
	tests/unit/storage/archive/archiver/test_archive_lessons \
	tests/unit/storage/archive/archiver/test_archive_lessons_objects \
	tests/unit/storage/archive/archiver/test_archive_loss \
	tests/unit/storage/archive/backup/test_archive_merge \
	tests/unit/storage/archive/backup/test_archive_merge_faults \
	tests/unit/storage/archive/repository/test_archive_no_links \
	tests/unit/storage/archive/repository/test_archive_object \
	tests/unit/storage/archive/archiver/test_archive_trials \
	tests/unit/api/admin/test_archives_api \
	tests/unit/base/net/test_authority_file \
	tests/unit/storage/archive/s3/test_aws_credentials \
	tests/unit/base/core/test_base \
	tests/unit/raft/agreement/test_batch \
	tests/unit/tools/bench/test_bench_load \
	tests/unit/tools/bench/test_bench_work \
	tests/unit/raft/members/test_bootstrap \
	tests/unit/base/core/test_budget \
	tests/unit/api/keys/test_certificates \
	tests/unit/storage/state/test_change \
	tests/unit/api/streams/test_change_feed \
	tests/unit/api/thread/test_client_rates \
	tests/unit/tools/cli/test_cli \
	tests/unit/tools/backup/test_cli_archive \
	tests/unit/tools/cli/test_cli_completion \
	tests/unit/tools/client/test_cli_download \
	tests/unit/tools/commands/test_cli_follow \
	tests/unit/tools/commands/test_cli_issuer \
	tests/unit/tools/commands/test_cli_members \
	tests/unit/tools/cli/test_cli_run \
	tests/unit/tools/commands/test_cli_status \
	tests/unit/tools/client/test_cli_table \
	tests/unit/tools/client/test_cli_text \
	tests/unit/tools/commands/test_cli_token \
	tests/unit/tools/commands/test_cli_tls \
	tests/unit/raft/protocols/test_cluster_time \
	tests/unit/storage/schema/test_command \
	tests/unit/raft/protocols/test_comparison \
	tests/unit/daemon/test_config_file \
	tests/unit/api/access/test_cors \
	tests/unit/base/text/test_cron \
	tests/unit/api/input/test_cursor \
	tests/unit/tools/backup/test_data_owner \
	tests/unit/api/thread/test_deadlines \
	tests/unit/raft/net/test_dial \
	tests/unit/raft/log/test_disk \
	tests/unit/storage/json/test_document \
	tests/unit/storage/schema/test_entry \
	tests/unit/storage/nouns/test_erasure \
	tests/unit/api/data/test_erasures_api \
	tests/unit/storage/nouns/test_event \
	tests/unit/storage/nouns/test_event_log \
	tests/unit/raft/protocols/test_drafts \
	tests/unit/api/streams/test_drafts_api \
	tests/unit/api/streams/test_event_stream \
	tests/unit/base/net/test_exchange \
	tests/unit/storage/state/test_expiry \
	tests/unit/raft/log/test_file_systems \
	tests/unit/storage/kv/test_flush_faults \
	tests/unit/base/net/test_foreign_keys \
	tests/unit/raft/model/test_frame \
	tests/unit/storage/kv/test_front \
	tests/unit/storage/archive/archiver/test_full_due \
	tests/unit/storage/kv/test_gap \
	tests/unit/formats/test_golden_files \
	tests/unit/formats/test_golden_image \
	tests/unit/formats/test_golden_log \
	tests/unit/formats/test_golden_numbers \
	tests/unit/formats/test_golden_results \
	tests/unit/formats/test_golden_rows \
	tests/unit/formats/test_golden_state \
	tests/unit/formats/test_golden_tasks \
	tests/unit/base/text/test_grammar \
	tests/unit/tools/bench/test_histogram \
	tests/unit/api/access/test_host \
	tests/unit/api/http/test_http \
	tests/unit/raft/model/test_identity \
	tests/unit/storage/snapshot/test_image \
	tests/unit/storage/snapshot/test_image_import \
	tests/unit/storage/snapshot/test_image_spool \
	tests/unit/raft/node/test_inbox \
	tests/unit/raft/model/test_initial_cluster \
	tests/unit/api/input/test_invalid_names \
	tests/unit/base/net/test_invitation \
	tests/unit/raft/node/test_invited_node \
	tests/unit/storage/nouns/test_issuer \
	tests/unit/api/admin/test_issuers_api \
	tests/unit/storage/nouns/test_item \
	tests/unit/storage/state/test_item_record \
	tests/unit/api/data/test_items_api \
	tests/unit/daemon/test_join \
	tests/unit/raft/members/test_joining \
	tests/unit/storage/machine/test_journal \
	tests/unit/storage/machine/test_journal_hold \
	tests/unit/raft/protocols/test_journal_need \
	tests/unit/storage/tasks/test_joins \
	tests/unit/storage/json/test_jsontext \
	tests/unit/api/keys/test_jwt \
	tests/unit/api/keys/test_jwt_keys \
	tests/unit/storage/schema/test_keys \
	tests/unit/raft/net/test_known_places \
	tests/unit/storage/tasks/test_lanes \
	tests/unit/api/dispatch/test_large_writes \
	tests/unit/storage/state/test_large_changes \
	tests/unit/storage/kv/test_layers \
	tests/unit/raft/protocols/test_lease_table \
	tests/unit/raft/protocols/test_leases \
	tests/unit/raft/members/test_level_age \
	tests/unit/api/data/test_limits_api \
	tests/unit/lib/test_linearizability \
	tests/unit/api/server/test_listener \
	tests/unit/raft/log/test_log_submitter \
	tests/unit/storage/tasks/test_long_tasks \
	tests/unit/base/net/test_lookup \
	tests/unit/storage/machine/test_machine \
	tests/unit/storage/nouns/test_member \
	tests/unit/api/admin/test_members_api \
	tests/unit/raft/members/test_membership \
	tests/unit/base/core/test_memory \
	tests/unit/storage/kv/test_memtable \
	tests/unit/storage/state/test_merge \
	tests/unit/raft/seam/test_messages \
	tests/unit/storage/archive/mirror/test_mirror_batch \
	tests/unit/storage/archive/mirror/test_mirror_source \
	tests/unit/storage/nouns/test_namespace \
	tests/unit/api/data/test_namespaces_api \
	tests/unit/raft/node/test_node \
	tests/unit/raft/recovery/test_offline \
	tests/unit/raft/recovery/test_offline_faults \
	tests/unit/daemon/test_options \
	tests/unit/tools/client/test_output_file \
	tests/unit/storage/json/test_outline \
	tests/unit/api/access/test_own_sessions \
	tests/unit/api/workers/test_owners_api \
	tests/unit/storage/kv/test_paced_writes \
	tests/unit/api/input/test_params \
	tests/unit/raft/net/test_peer \
	tests/unit/raft/net/test_peer_keys \
	tests/unit/raft/log/test_pointers \
	tests/unit/api/workers/test_poll_turns \
	tests/unit/storage/archive/postgres/test_postgres_url \
	tests/unit/api/workers/test_polls_api \
	tests/unit/storage/schema/test_preconditions \
	tests/unit/api/http/test_problem \
	tests/unit/raft/log/test_promise \
	tests/unit/base/text/test_quantity \
	tests/unit/storage/nouns/test_quotas \
	tests/unit/api/dispatch/test_random_requests \
	tests/unit/api/input/test_ranges \
	tests/unit/storage/machine/test_rates \
	tests/unit/raft/net/test_reach \
	tests/unit/raft/protocols/test_read_index \
	tests/unit/api/thread/test_reads \
	tests/unit/storage/machine/test_rebase \
	tests/unit/api/keys/test_recent_tokens \
	tests/unit/storage/kv/test_record \
	tests/unit/formats/test_released_interface \
	tests/unit/raft/node/test_removal \
	tests/unit/api/render/test_render \
	tests/unit/raft/agreement/test_renewals \
	tests/unit/storage/kv/test_read_ahead \
	tests/unit/storage/machine/test_replay \
	tests/unit/storage/machine/test_replicas \
	tests/unit/api/data/test_restored_twice \
	tests/unit/storage/schema/test_result \
	tests/unit/api/dispatch/test_router \
	tests/unit/storage/schema/test_rows \
	tests/unit/storage/archive/s3/test_s3 \
	tests/unit/storage/archive/s3/test_s3_reads \
	tests/unit/storage/archive/s3/test_s3_refusals \
	tests/unit/base/os/test_saved_text \
	tests/unit/storage/tasks/test_schedule_interrupts \
	tests/unit/storage/kv/test_scrub \
	tests/unit/raft/log/test_segments \
	tests/unit/api/server/test_server \
	tests/unit/api/server/test_server_clients \
	tests/unit/api/access/test_proxies_setting \
	tests/unit/storage/schema/test_rights \
	tests/unit/api/server/test_server_clients_tls \
	tests/unit/storage/tasks/test_schedule_times \
	tests/unit/storage/tasks/test_schedules \
	tests/unit/api/workers/test_schedules_api \
	tests/unit/api/server/test_server_handshakes \
	tests/unit/api/server/test_server_health \
	tests/unit/api/server/test_server_health_tls \
	tests/unit/api/server/test_server_memory \
	tests/unit/api/server/test_server_open_bodies \
	tests/unit/api/server/test_server_open_bodies_tls \
	tests/unit/api/server/test_server_streams \
	tests/unit/api/server/test_server_streams_tls \
	tests/unit/api/server/test_server_tls \
	tests/unit/storage/nouns/test_session \
	tests/unit/api/access/test_scope \
	tests/unit/storage/nouns/test_session_user \
	tests/unit/api/data/test_sessions_api \
	tests/unit/storage/archive/s3/test_sigv4 \
	tests/unit/api/admin/test_snapshot_api \
	tests/unit/daemon/test_start \
	tests/unit/raft/recovery/test_state_transfer \
	tests/unit/storage/nouns/test_statistics \
	tests/unit/storage/kv/test_store \
	tests/unit/api/thread/test_subscription \
	tests/unit/base/text/test_suggestion \
	tests/unit/storage/tasks/test_task_growth \
	tests/unit/api/workers/test_task_patterns_api \
	tests/unit/storage/tasks/test_tasks \
	tests/unit/api/workers/test_tasks_api \
	tests/unit/storage/tasks/test_tasks_model \
	tests/unit/storage/kv/test_throttle \
	tests/unit/base/text/test_timestamp \
	tests/unit/base/net/test_tls \
	tests/unit/storage/nouns/test_token \
	tests/unit/api/admin/test_tokens_api \
	tests/unit/storage/machine/test_totals \
	tests/unit/api/data/test_transactions_api \
	tests/unit/raft/seam/test_transport \
	tests/unit/base/os/test_usage \
	tests/unit/api/keys/test_user_tokens \
	tests/unit/storage/kv/test_volume \
	tests/unit/raft/members/test_warnings \
	tests/unit/api/thread/test_watches \
	tests/unit/base/os/test_zone

# Real processes under real faults: tests/cluster/README.md.
cluster_tests = \
	tests/cluster/api/test_api \
	tests/cluster/backup/test_archive \
	tests/faults/test_archive_soak \
	tests/cluster/nodes/test_bootstrap \
	tests/interop/test_browser \
	tests/faults/test_catch_up \
	tests/faults/test_chaos \
	tests/cluster/nodes/test_disk \
	tests/cluster/nodes/test_durability \
	tests/cluster/nodes/test_encryption \
	tests/cluster/api/test_erasure \
	tests/cluster/api/test_cut_off \
	tests/cluster/api/test_drafts \
	tests/cluster/api/test_event_streams \
	tests/cluster/nodes/test_feature_level \
	tests/cluster/api/test_http \
	tests/cluster/nodes/test_invitations \
	tests/cluster/nodes/test_kill \
	tests/cluster/api/test_large_requests \
	tests/cluster/nodes/test_lost_disks \
	tests/cluster/api/test_lost_workers \
	tests/faults/test_many_streams \
	tests/cluster/nodes/test_members \
	tests/cluster/backup/test_mirror \
	tests/cluster/backup/test_mirror_roles \
	tests/cluster/backup/test_mirror_tables \
	tests/interop/test_pages \
	tests/cluster/api/test_polls \
	tests/cluster/backup/test_postgres \
	tests/faults/test_postgres_failover \
	tests/faults/test_postgres_faults \
	tests/faults/test_powercut \
	tests/cluster/nodes/test_process \
	tests/cluster/api/test_quotas \
	tests/cluster/api/test_rates \
	tests/cluster/nodes/test_restarts \
	tests/cluster/nodes/test_run_nodes \
	tests/interop/test_s3 \
	tests/cluster/nodes/test_scrub \
	tests/cluster/nodes/test_shutdown \
	tests/cluster/backup/test_snapshot \
	tests/cluster/nodes/test_state_transfer \
	tests/cluster/api/test_tasks \
	tests/cluster/api/test_tokens \
	tests/faults/test_upgrade \
	tests/interop/test_user_pages \
	tests/cluster/nodes/test_watchdog \
	tests/cluster/api/test_users

cluster_scripts = \
	tests/unit/tools/test_check_execution \
	tests/faults/test_encrypted_nodes \
	tests/manual/test_manual \
	tests/manual/test_manual_archive \
	tests/manual/test_manual_cli \
	tests/manual/test_manual_postgres \
	tests/manual/test_manual_security \
	tests/manual/test_manual_workers \
	tests/manual/test_missing_packages \
	tests/interop/test_proxies \
	tests/interop/test_rolling_restart \
	tests/faults/test_idle_clients \
	tests/interop/test_tls_clients \
	tests/deploy/test_alerts \
	tests/deploy/test_chart \
	tests/deploy/test_image \
	tests/deploy/test_package \
	tests/deploy/test_package_on_debian_13 \
	tests/deploy/test_proxies \
	tests/manual/test_runbooks \
	tests/faults/platform/test_long_chat \
	tests/faults/platform/test_memory_limit \
	tests/faults/platform/test_platform \
	tests/faults/platform/test_resource_limits

# What all targets for tests say without it.
NO_CMOCKA = { echo '$@: cmocka is missing: install it (Debian: libcmocka-dev; "tools/dev setup --tests" \
	does), and run configure again' >&2; exit 1; }

check_DATA =
if HAVE_CMOCKA
check_PROGRAMS = $(unit_tests) $(cluster_tests)
check_SCRIPTS = $(cluster_scripts)
check_DATA += $(preloads) tests/holdfastd_next
endif
TESTS = $(check_PROGRAMS) $(check_SCRIPTS)

# The tests find by these what they start and what they load into it.
AM_TESTS_ENVIRONMENT = \
	HOLDFASTD='$(abs_builddir)/holdfastd'; export HOLDFASTD; \
	HOLDFASTD_NEXT='$(abs_builddir)/tests/holdfastd_next'; export HOLDFASTD_NEXT; \
	HOLDFAST_CLI='$(abs_builddir)/holdfast'; export HOLDFAST_CLI; \
	HOLDFAST_RELEASES='$(abs_builddir)/tests/releases'; export HOLDFAST_RELEASES; \
	HOLDFAST_INTERPOSE='$(abs_builddir)/tests/lib/faults/interpose.so'; export HOLDFAST_INTERPOSE; \
	HOLDFAST_CLOCK_SHIFT='$(abs_builddir)/tests/lib/faults/clock_shift.so'; export HOLDFAST_CLOCK_SHIFT; \
	HOLDFAST_DIE_AT_STEP='$(abs_builddir)/tests/lib/faults/die_at_step.so'; export HOLDFAST_DIE_AT_STEP; \
	HOLDFAST_NOSYNC='$(abs_builddir)/tests/lib/faults/nosync.so'; export HOLDFAST_NOSYNC; \
	HOLDFAST_SILENT_RESOLVER='$(abs_builddir)/tests/lib/faults/silent_resolver.so'; export HOLDFAST_SILENT_RESOLVER; \
	HOLDFAST_STALL='$(abs_builddir)/tests/lib/faults/stall.so'; export HOLDFAST_STALL; \
	HOLDFAST_POWERCUT_FS='$(abs_builddir)/tests/lib/faults/powercut_fs'; export HOLDFAST_POWERCUT_FS; \
	HOLDFAST_CEPH_RGW='$(abs_top_srcdir)/tests/lib/servers/ceph-rgw'; export HOLDFAST_CEPH_RGW;

# Code of the product that is in no library.
tests_unit_daemon_test_join_SOURCES = \
	daemon/join.c \
	tests/lib/base/test_authority.c tests/lib/base/test_authority.h \
	tests/unit/daemon/test_join.c
tests_unit_daemon_test_config_file_SOURCES = tests/unit/daemon/test_config_file.c $(SETTINGS)
tests_unit_daemon_test_options_SOURCES = tests/unit/daemon/test_options.c $(SETTINGS)
tests_unit_daemon_test_start_SOURCES = tests/unit/daemon/test_start.c daemon/encryption.c daemon/start.c $(SETTINGS)

# A helper that stands in for part of the product, or that has a twin, is no member of the library: it
# is listed here by who uses it.
FAKE_NODE = tests/lib/api/fake_node.c tests/lib/api/fake_node.h
tests_unit_api_access_test_access_SOURCES = tests/unit/api/access/test_access.c tests/lib/base/test_authority.c \
	tests/lib/base/test_authority.h $(FAKE_NODE)
tests_unit_api_admin_test_archives_api_SOURCES = tests/unit/api/admin/test_archives_api.c $(FAKE_NODE)
tests_unit_api_streams_test_change_feed_SOURCES = tests/unit/api/streams/test_change_feed.c $(FAKE_NODE)
tests_unit_api_thread_test_client_rates_SOURCES = tests/unit/api/thread/test_client_rates.c $(FAKE_NODE)
tests_unit_api_access_test_cors_SOURCES = tests/unit/api/access/test_cors.c $(FAKE_NODE)
tests_unit_api_data_test_erasures_api_SOURCES = tests/unit/api/data/test_erasures_api.c $(FAKE_NODE)
tests_unit_api_streams_test_drafts_api_SOURCES = tests/unit/api/streams/test_drafts_api.c $(FAKE_NODE)
tests_unit_api_streams_test_event_stream_SOURCES = tests/unit/api/streams/test_event_stream.c $(FAKE_NODE)
tests_unit_api_thread_test_watches_SOURCES = tests/unit/api/thread/test_watches.c $(FAKE_NODE)
tests_unit_api_access_test_host_SOURCES = tests/unit/api/access/test_host.c $(FAKE_NODE)
tests_unit_api_data_test_items_api_SOURCES = tests/unit/api/data/test_items_api.c $(FAKE_NODE)
tests_unit_api_dispatch_test_large_writes_SOURCES = tests/unit/api/dispatch/test_large_writes.c $(FAKE_NODE)
tests_unit_api_data_test_limits_api_SOURCES = tests/unit/api/data/test_limits_api.c $(FAKE_NODE)
tests_unit_api_admin_test_members_api_SOURCES = \
	tests/lib/base/test_authority.c tests/lib/base/test_authority.h \
	tests/unit/api/admin/test_members_api.c $(FAKE_NODE)
tests_unit_api_input_test_params_SOURCES = tests/unit/api/input/test_params.c $(FAKE_NODE)
tests_unit_api_workers_test_poll_turns_SOURCES = tests/unit/api/workers/test_poll_turns.c $(FAKE_NODE)
tests_unit_api_thread_test_reads_SOURCES = tests/unit/api/thread/test_reads.c $(FAKE_NODE)
tests_unit_api_data_test_namespaces_api_SOURCES = tests/unit/api/data/test_namespaces_api.c $(FAKE_NODE)
tests_unit_api_input_test_invalid_names_SOURCES = tests/unit/api/input/test_invalid_names.c $(FAKE_NODE)
tests_unit_api_admin_test_issuers_api_SOURCES = tests/unit/api/admin/test_issuers_api.c $(FAKE_NODE)
tests_unit_api_admin_test_tokens_api_SOURCES = tests/unit/api/admin/test_tokens_api.c $(FAKE_NODE)
tests_unit_api_dispatch_test_random_requests_SOURCES = \
	tests/lib/api/random_requests.c tests/lib/api/random_requests.h \
	tests/unit/api/dispatch/test_random_requests.c $(FAKE_NODE)
tests_unit_storage_machine_test_totals_SOURCES = tests/unit/storage/machine/test_totals.c $(FAKE_NODE)
tests_unit_api_data_test_restored_twice_SOURCES = tests/unit/api/data/test_restored_twice.c $(FAKE_NODE)
tests_unit_api_access_test_own_sessions_SOURCES = tests/unit/api/access/test_own_sessions.c $(FAKE_NODE)
tests_unit_api_access_test_scope_SOURCES = tests/unit/api/access/test_scope.c $(FAKE_NODE)
tests_unit_api_data_test_sessions_api_SOURCES = tests/unit/api/data/test_sessions_api.c $(FAKE_NODE)
tests_unit_api_workers_test_owners_api_SOURCES = tests/unit/api/workers/test_owners_api.c $(FAKE_NODE)
tests_unit_api_workers_test_polls_api_SOURCES = tests/unit/api/workers/test_polls_api.c $(FAKE_NODE)
tests_unit_api_workers_test_schedules_api_SOURCES = tests/unit/api/workers/test_schedules_api.c $(FAKE_NODE)
tests_unit_api_workers_test_task_patterns_api_SOURCES = tests/unit/api/workers/test_task_patterns_api.c $(FAKE_NODE)
tests_unit_api_workers_test_tasks_api_SOURCES = tests/unit/api/workers/test_tasks_api.c $(FAKE_NODE)
tests_unit_api_admin_test_snapshot_api_SOURCES = tests/unit/api/admin/test_snapshot_api.c $(FAKE_NODE)
tests_unit_api_thread_test_subscription_SOURCES = tests/unit/api/thread/test_subscription.c $(FAKE_NODE)
tests_unit_api_data_test_transactions_api_SOURCES = tests/unit/api/data/test_transactions_api.c $(FAKE_NODE)
SERVER_FIXTURE = \
	tests/lib/api/client.c tests/lib/api/client.h \
	tests/lib/api/server_fixture.c tests/lib/api/server_fixture.h
tests_unit_base_net_test_acceptor_SOURCES = \
	tests/lib/api/client.c tests/lib/api/client.h tests/unit/base/net/test_acceptor.c
tests_unit_api_server_test_server_SOURCES = tests/unit/api/server/test_server.c $(SERVER_FIXTURE)
tests_unit_api_server_test_server_clients_SOURCES = tests/unit/api/server/test_server_clients.c $(SERVER_FIXTURE)
tests_unit_api_server_test_server_health_SOURCES = tests/unit/api/server/test_server_health.c $(SERVER_FIXTURE)
tests_unit_api_server_test_server_memory_SOURCES = tests/unit/api/server/test_server_memory.c $(SERVER_FIXTURE)
tests_unit_api_server_test_server_memory_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=realloc
tests_unit_api_server_test_server_open_bodies_SOURCES = \
	tests/lib/cluster/stream_client.c tests/lib/cluster/stream_client.h \
	tests/unit/api/server/test_server_open_bodies.c $(SERVER_FIXTURE)
tests_unit_api_server_test_server_streams_SOURCES = tests/unit/api/server/test_server_streams.c $(SERVER_FIXTURE)
# The same again, over TLS.
SECURE_CLIENT = \
	tests/lib/api/secure_client.c tests/lib/api/secure_client.h \
	tests/lib/base/test_authority.c tests/lib/base/test_authority.h
tests_unit_api_server_test_server_handshakes_SOURCES = \
	tests/unit/api/server/test_server_handshakes.c $(SECURE_CLIENT) $(SERVER_FIXTURE)
tests_unit_api_keys_test_certificates_SOURCES = \
	tests/lib/base/test_authority.c tests/lib/base/test_authority.h \
	tests/lib/base/test_certificate.c tests/lib/base/test_certificate.h \
	tests/unit/api/keys/test_certificates.c
SECURE_COVER = tests/lib/api/secure_cover.c $(SECURE_CLIENT)
tests_unit_api_server_test_server_tls_SOURCES = $(tests_unit_api_server_test_server_SOURCES) $(SECURE_COVER)
tests_unit_api_server_test_server_clients_tls_SOURCES = \
	$(tests_unit_api_server_test_server_clients_SOURCES) $(SECURE_COVER)
tests_unit_api_server_test_server_health_tls_SOURCES = \
	$(tests_unit_api_server_test_server_health_SOURCES) $(SECURE_COVER)
tests_unit_api_server_test_server_open_bodies_tls_SOURCES = \
	$(tests_unit_api_server_test_server_open_bodies_SOURCES) $(SECURE_COVER)
tests_unit_api_server_test_server_streams_tls_SOURCES = \
	$(tests_unit_api_server_test_server_streams_SOURCES) $(SECURE_COVER)
tests_cluster_api_test_cut_off_SOURCES = \
	tests/lib/api/client.c tests/lib/api/client.h \
	tests/lib/cluster/stream_client.c tests/lib/cluster/stream_client.h \
	tests/cluster/api/test_cut_off.c
tests_cluster_api_test_drafts_SOURCES = \
	tests/lib/api/client.c tests/lib/api/client.h \
	tests/lib/cluster/stream_client.c tests/lib/cluster/stream_client.h \
	tests/cluster/api/test_drafts.c
tests_cluster_backup_test_mirror_SOURCES = tests/cluster/backup/test_mirror.c tests/lib/archive/mirror_rows_node.c
tests_faults_test_upgrade_SOURCES = tests/faults/test_upgrade.c tests/lib/archive/mirror_rows_node.c
tests_cluster_backup_test_mirror_roles_SOURCES = tests/cluster/backup/test_mirror_roles.c tests/lib/archive/mirror_rows_state.c
tests_cluster_backup_test_mirror_tables_SOURCES = tests/cluster/backup/test_mirror_tables.c tests/lib/archive/mirror_rows_state.c
tests_faults_test_postgres_failover_SOURCES = \
	tests/faults/test_postgres_failover.c tests/lib/archive/mirror_rows_state.c
tests_unit_storage_archive_mirror_test_mirror_source_SOURCES = tests/unit/storage/archive/mirror/test_mirror_source.c tests/lib/archive/mirror_rows_state.c

tests_faults_test_chaos_SOURCES = \
	tests/faults/nemesis.h \
	tests/faults/nemesis_bits.c \
	tests/faults/nemesis_clock.c \
	tests/faults/nemesis_disk.c \
	tests/faults/nemesis_members.c \
	tests/faults/nemesis_network.c \
	tests/faults/nemesis_process.c \
	tests/faults/test_chaos.c

# System calls of what is tested fail one after the other (tests/lib/base/fault.h).
FAULTS = $(AM_LDFLAGS) \
	-Wl,--wrap=open,--wrap=openat,--wrap=read,--wrap=write,--wrap=fsync,--wrap=close \
	-Wl,--wrap=renameat,--wrap=link,--wrap=mkdir,--wrap=flock,--wrap=fstat,--wrap=mmap \
	-Wl,--wrap=opendir,--wrap=readdir,--wrap=fdatasync,--wrap=pwrite
tests_unit_storage_archive_repository_test_archive_directory_LDFLAGS = $(FAULTS) -Wl,--wrap=setmntent
tests_unit_raft_model_test_identity_LDFLAGS = $(FAULTS) -Wl,--wrap=setmntent
tests_unit_storage_machine_test_journal_LDFLAGS = $(FAULTS)
tests_unit_raft_recovery_test_offline_faults_LDFLAGS = $(FAULTS)
tests_unit_raft_log_test_pointers_LDFLAGS = $(FAULTS)
tests_unit_raft_log_test_promise_LDFLAGS = $(FAULTS)
tests_unit_raft_log_test_segments_LDFLAGS = $(FAULTS)

# Calls that a test stands in for.
tests_unit_storage_archive_archiver_test_archive_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=repository_remove
tests_unit_storage_archive_backup_test_archive_ahead_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=repository_read
tests_unit_storage_archive_archiver_test_archive_lag_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=repository_create
tests_unit_storage_archive_archiver_test_archive_loss_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=repository_create,--wrap=repository_remove
tests_unit_storage_archive_repository_test_archive_no_links_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=link
tests_unit_storage_archive_archiver_test_archive_lessons_objects_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=clock_gettime,--wrap=repository_create
MERGE_FAULTS = $(AM_LDFLAGS) \
	-Wl,--wrap=repository_create,--wrap=repository_read,--wrap=repository_remove
tests_unit_storage_archive_backup_test_archive_merge_LDFLAGS = $(MERGE_FAULTS)
tests_unit_storage_archive_backup_test_archive_merge_faults_LDFLAGS = $(MERGE_FAULTS)
tests_unit_storage_kv_test_flush_faults_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=mdb_env_create,--wrap=mdb_env_open,--wrap=mdb_txn_begin,--wrap=mdb_txn_renew \
	-Wl,--wrap=mdb_txn_commit,--wrap=mdb_dbi_open,--wrap=mdb_get,--wrap=mdb_put \
	-Wl,--wrap=mdb_cursor_open,--wrap=mdb_cursor_get,--wrap=mdb_cursor_put,--wrap=mdb_cursor_del
tests_unit_storage_snapshot_test_image_import_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=mdb_env_open,--wrap=mdb_txn_begin,--wrap=mdb_txn_commit,--wrap=mdb_dbi_open \
	-Wl,--wrap=mdb_put,--wrap=mdb_cursor_open,--wrap=mdb_cursor_put
tests_unit_raft_log_test_disk_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=clock_sleep_ms
tests_unit_api_streams_test_drafts_api_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=draft_was_appended
tests_unit_storage_tasks_test_schedule_times_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=zone_open
tests_unit_base_os_test_zone_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=zone_open
tests_unit_base_text_test_cron_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=zone_offset
tests_unit_storage_machine_test_journal_hold_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=files_space
tests_unit_storage_tasks_test_task_growth_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=memtable_get,--wrap=memtable_next,--wrap=memtable_put \
	-Wl,--wrap=memtable_seek,--wrap=mdb_cursor_get,--wrap=mdb_get
tests_unit_api_thread_test_watches_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=change_read,--wrap=look_task
tests_unit_api_keys_test_user_tokens_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=jwt_verify
tests_unit_storage_machine_test_replay_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=mdb_txn_commit

# Loaded into daemons.
preloads = tests/lib/faults/clock_shift.so tests/lib/faults/die_at_step.so tests/lib/faults/interpose.so \
	tests/lib/faults/nosync.so tests/lib/faults/silent_resolver.so tests/lib/faults/stall.so
EXTRA_DIST += $(cluster_scripts) tests/cluster/README.md tests/golden tests/lib/faults/clock_shift.c \
	tests/lib/shell/archive_servers tests/lib/shell/booted_machines tests/lib/shell/debian tests/lib/faults/die_at_step.c \
	tests/lib/faults/interpose.c tests/lib/shell/kubernetes \
	tests/lib/shell/machines tests/lib/shell/manual tests/lib/faults/nosync.c tests/lib/faults/stall.c \
	tests/deploy/alerts.yml tests/lib/faults/silent_resolver.c tests/faults/platform tests/released tests/lib/servers/ceph-rgw
CLEANFILES += $(preloads)
.c.so:
	$(AM_V_CCLD)$(MKDIR_P) $(@D) && $(CC) -D_GNU_SOURCE $(HOLDFAST_CFLAGS) $(CFLAGS) -shared -fPIC \
		-o $@ $<

# The daemon as a later program: it knows one feature level more.
EXTRA_PROGRAMS += tests/holdfastd_next
CLEANFILES += tests/holdfastd_next
tests_holdfastd_next_SOURCES = $(holdfastd_SOURCES)
tests_holdfastd_next_CPPFLAGS = $(AM_CPPFLAGS) -DFEATURE_LEVEL=4
tests_holdfastd_next_LDADD = $(holdfastd_LDADD)

# A file system that loses what was not synced.
EXTRA_PROGRAMS += tests/lib/faults/powercut_fs
CLEANFILES += tests/lib/faults/powercut_fs
tests_lib_faults_powercut_fs_CFLAGS = $(AM_CFLAGS) $(FUSE_CFLAGS)
tests_lib_faults_powercut_fs_LDADD = $(FUSE_LIBS)
if HAVE_FUSE
check_DATA += tests/lib/faults/powercut_fs
endif

# --- the simulator: clusters in one process -------------------------------------------------------

tests_sim_libsim_a_SOURCES = \
	tests/sim/bounds.c \
	tests/sim/checks.c \
	tests/sim/churn.c \
	tests/sim/clients.c \
	tests/sim/workers.c \
	tests/sim/cluster.c tests/sim/cluster.h \
	tests/sim/cluster_private.h \
	tests/sim/crowd.c \
	tests/sim/executor.c tests/sim/executor.h \
	tests/sim/faults.c tests/sim/faults.h \
	tests/sim/fixture.c tests/sim/fixture.h \
	tests/sim/history.c tests/sim/history.h \
	tests/sim/model.c tests/sim/model.h \
	tests/sim/network.c \
	tests/sim/node.c \
	tests/sim/run.c tests/sim/run.h \
	tests/sim/sim.c tests/sim/sim.h \
	tests/sim/sim_io.c tests/sim/sim_io.h
EXTRA_DIST += tests/sim/README.md tests/sim/mutations
EXTRA_PROGRAMS += tests/sim/sim
CLEANFILES += tests/sim/sim
tests_sim_sim_SOURCES = tests/sim/main.c
tests_sim_sim_LDADD = tests/sim/libsim.a $(LDADD)
tests_sim_test_backlog_LDADD = tests/sim/libsim.a $(LDADD)
tests_sim_test_leaders_LDADD = tests/sim/libsim.a $(LDADD)
tests_sim_test_leases_LDADD = tests/sim/libsim.a $(LDADD)
tests_sim_test_lost_disks_LDADD = tests/sim/libsim.a $(LDADD)
tests_sim_test_restarts_LDADD = tests/sim/libsim.a $(LDADD)
tests_sim_test_seam_LDADD = tests/sim/libsim.a $(LDADD)
tests_sim_test_sim_LDADD = tests/sim/libsim.a $(LDADD)

# Random simulated clusters for SIM_SECONDS, on all cores.
SIM_SECONDS = 60
SIM_FROM =
if HAVE_CMOCKA
sim: tests/sim/sim$(EXEEXT)
	tests/sim/sim --seconds $(SIM_SECONDS) $(SIM_FROM:%=--from %)

# Every planted bug until it is caught, in a build configured with --enable-mutations.
sim-mutations: tests/sim/sim$(EXEEXT)
	$(top_srcdir)/tests/sim/mutations tests/sim/sim
else
sim sim-mutations:
	$(AM_V_at)$(NO_CMOCKA)
endif

# --- fuzzing --------------------------------------------------------------------------------------

# One target per parser of outside bytes. Built by "make fuzzers" after configuring with
# --enable-fuzzers CC=clang.
fuzz_targets = \
	tests/fuzz/fuzz_archive \
	tests/fuzz/fuzz_client_tls \
	tests/fuzz/fuzz_command \
	tests/fuzz/fuzz_credentials \
	tests/fuzz/fuzz_cursor \
	tests/fuzz/fuzz_entry \
	tests/fuzz/fuzz_frame \
	tests/fuzz/fuzz_http \
	tests/fuzz/fuzz_image \
	tests/fuzz/fuzz_input \
	tests/fuzz/fuzz_jsontext \
	tests/fuzz/fuzz_jwt \
	tests/fuzz/fuzz_jwt_keys \
	tests/fuzz/fuzz_merge \
	tests/fuzz/fuzz_messages \
	tests/fuzz/fuzz_options \
	tests/fuzz/fuzz_pointers \
	tests/fuzz/fuzz_postgres_url \
	tests/fuzz/fuzz_s3 \
	tests/fuzz/fuzz_segments \
	tests/fuzz/fuzz_zone
EXTRA_PROGRAMS += $(fuzz_targets)
CLEANFILES += $(fuzz_targets)
EXTRA_DIST += tests/fuzz/credentials.dict tests/fuzz/input.dict tests/fuzz/jwt.dict tests/fuzz/jwt_keys.dict \
	tests/fuzz/merge.dict tests/fuzz/options.dict tests/fuzz/postgres_url.dict tests/fuzz/run tests/fuzz/s3.dict
tests_fuzz_fuzz_client_tls_SOURCES = \
	tests/fuzz/fuzz_client_tls.c tests/lib/base/test_authority.c tests/lib/base/test_authority.h
tests_fuzz_fuzz_input_SOURCES = tests/fuzz/fuzz_input.c $(FAKE_NODE)
tests_fuzz_fuzz_options_SOURCES = tests/fuzz/fuzz_options.c $(SETTINGS)
if !HAVE_CMOCKA
fuzzers:
	$(AM_V_at)$(NO_CMOCKA)
else
if FUZZERS
fuzzers: $(fuzz_targets)
else
fuzzers:
	@echo '$@: this build has no fuzz targets: configure one with --enable-fuzzers CC=clang (Debian: clang)' \
		>&2; exit 1
endif
endif
$(fuzz_targets): AM_LDFLAGS += -fsanitize=fuzzer

# --- more targets ---------------------------------------------------------------------------------

# Either kind of tests alone.
if HAVE_CMOCKA
check-unit: all $(unit_tests)
	$(MAKE) check-TESTS TESTS='$(unit_tests)' TEST_SUITE_LOG=unit.log
check-cluster: all $(check_DATA) $(cluster_tests)
	$(MAKE) check-TESTS TESTS='$(cluster_tests) $(cluster_scripts)' TEST_SUITE_LOG=cluster.log
else
check-unit check-cluster:
	$(AM_V_at)$(NO_CMOCKA)
endif

# The released programs that test_upgrade built; the package, and what it is installed on.
clean-local:
	rm -rf tests/releases tests/debian

check-includes:
	$(AM_V_at)$(top_srcdir)/tools/check-includes $(top_srcdir)

check-execution: libbase.a libstorage.a
	$(AM_V_at)$(top_srcdir)/tools/check-execution $(top_srcdir) $(libbase_a_OBJECTS) $(libstorage_a_OBJECTS)

check-local: check-execution check-includes
if !HAVE_CMOCKA
	$(AM_V_at)$(NO_CMOCKA)
endif

# The files that are new since the first release.
lint:
	$(AM_V_at)$(top_srcdir)/tools/lint $(DEFS) -iquote $(abs_top_srcdir) $(AM_CPPFLAGS) \
		$(CPPFLAGS) $(HOLDFAST_CFLAGS)

# CHAOS_SECONDS=N goes on for that long; without it, each nemesis runs once.
if HAVE_CMOCKA
chaos: all $(check_DATA) $(check_PROGRAMS)
	$(AM_TESTS_ENVIRONMENT) HOLDFAST_CHAOS_SECONDS=$${CHAOS_SECONDS:-0} tests/faults/test_chaos
else
chaos:
	$(AM_V_at)$(NO_CMOCKA)
endif

.PHONY: chaos check-cluster check-execution check-includes check-unit fuzzers lint sim sim-mutations

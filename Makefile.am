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
noinst_PROGRAMS = tools/bench-delivery tools/bench-floor tools/bench-handshakes
if HAVE_NGHTTP2
noinst_PROGRAMS += tools/bench-etcd
endif
noinst_LIBRARIES = libapi.a libbase.a libraftroom.a libstorage.a libtools.a
EXTRA_PROGRAMS =
EXTRA_DIST = .clang-format .clang-tidy LICENSE README.md api/README.md daemon/README.md deploy docs \
	raft/README.md ruff.toml storage/README.md storage/archive/README.md storage/tasks/README.md tools/README.md \
	tools/bench-compare tools/bench-feeds.sh tools/bench-load.sh tools/bench-patches.sh tools/bench-recovery tools/bench-replace.sh \
	tools/check-execution tools/check-includes tools/configure-in tools/dev tools/free-ports.sh tools/lint tools/run-nodes tools/run-tests
CLEANFILES =

# --- daemon/base: the floor -----------------------------------------------------------------------

libbase_a_SOURCES = \
	daemon/base/acceptor.c daemon/base/acceptor.h \
	daemon/base/address.c daemon/base/address.h \
	daemon/base/authority.c daemon/base/authority.h \
	daemon/base/authority_file.c daemon/base/authority_file.h \
	daemon/base/backoff.c daemon/base/backoff.h \
	daemon/base/backtrace.c daemon/base/backtrace.h \
	daemon/base/budget.c daemon/base/budget.h \
	daemon/base/buffer.c daemon/base/buffer.h \
	daemon/base/calendar.c daemon/base/calendar.h \
	daemon/base/certificate.c daemon/base/certificate.h \
	daemon/base/check.c daemon/base/check.h \
	daemon/base/clock.c daemon/base/clock.h \
	daemon/base/cron.c daemon/base/cron.h \
	daemon/base/error.c daemon/base/error.h \
	daemon/base/exchange.c daemon/base/exchange.h \
	daemon/base/files.c daemon/base/files.h \
	daemon/base/flags.c daemon/base/flags.h \
	daemon/base/grammar.c daemon/base/grammar.h \
	daemon/base/heap.c daemon/base/heap.h \
	daemon/base/hex.c daemon/base/hex.h \
	daemon/base/interposed.c daemon/base/interposed.h \
	daemon/base/invitation.c daemon/base/invitation.h \
	daemon/base/limits.h \
	daemon/base/log.c daemon/base/log.h \
	daemon/base/lookup.c daemon/base/lookup.h \
	daemon/base/mailbox.c daemon/base/mailbox.h \
	daemon/base/memory.c daemon/base/memory.h \
	daemon/base/mounts.c daemon/base/mounts.h \
	daemon/base/mutation.c daemon/base/mutation.h \
	daemon/base/node_token.c daemon/base/node_token.h \
	daemon/base/pace.c daemon/base/pace.h \
	daemon/base/percent.c daemon/base/percent.h \
	daemon/base/quantity.c daemon/base/quantity.h \
	daemon/base/queue.h \
	daemon/base/saved_text.c daemon/base/saved_text.h \
	daemon/base/shortage.c daemon/base/shortage.h \
	daemon/base/slice.h \
	daemon/base/suggestion.c daemon/base/suggestion.h \
	daemon/base/thread.c daemon/base/thread.h \
	daemon/base/timestamp.c daemon/base/timestamp.h \
	daemon/base/tls.c daemon/base/tls.h \
	daemon/base/usage.c daemon/base/usage.h \
	daemon/base/utf8.c daemon/base/utf8.h \
	daemon/base/uuid.c daemon/base/uuid.h \
	daemon/base/wakeup.c daemon/base/wakeup.h \
	daemon/base/watchdog.c daemon/base/watchdog.h \
	daemon/base/wire.c daemon/base/wire.h \
	daemon/base/word_list.c daemon/base/word_list.h \
	daemon/base/zone.c daemon/base/zone.h \
	daemon/base/zone_rule.c daemon/base/zone_rule.h

# --- storage: the state ---------------------------------------------------------------------------

libstorage_a_SOURCES = \
	storage/applier.c storage/applier.h \
	storage/archive/ahead.c storage/archive/ahead.h \
	storage/archive/archive.c storage/archive/archive.h \
	storage/archive/archiver.c storage/archive/archiver.h \
	storage/archive/archiver_chain.c \
	storage/archive/archiver_history.c \
	storage/archive/archiver_lag.c \
	storage/archive/archiver_loss.c \
	storage/archive/archiver_merge.c \
	storage/archive/archiver_private.h \
	storage/archive/archiver_prune.c \
	storage/archive/archiver_upkeep.c \
	storage/archive/aws_credentials.c storage/archive/aws_credentials.h \
	storage/archive/aws_endpoints.c storage/archive/aws_endpoints.h \
	storage/archive/aws_key.c \
	storage/archive/aws_secret.c storage/archive/aws_secret.h \
	storage/archive/catalog.c storage/archive/catalog.h \
	storage/archive/catalog_order.c \
	storage/archive/contents.c storage/archive/contents.h \
	storage/archive/copy.c storage/archive/copy.h \
	storage/archive/delta.c storage/archive/delta.h \
	storage/archive/directory.c \
	storage/archive/full.c storage/archive/full.h storage/archive/full_due.c \
	storage/archive/full_due.h \
	storage/archive/manifest.c storage/archive/manifest.h \
	storage/archive/marks.c storage/archive/marks.h \
	storage/archive/master_keys.c storage/archive/master_keys.h \
	storage/archive/merge.c storage/archive/merge.h \
	storage/archive/mirror.c storage/archive/mirror.h \
	storage/archive/mirror_batch.c storage/archive/mirror_batch.h \
	storage/archive/mirror_reader.c storage/archive/mirror_reader.h \
	storage/archive/mirror_round.c storage/archive/mirror_round.h \
	storage/archive/mirror_sink.h \
	storage/archive/mirror_tables.c storage/archive/mirror_tables.h \
	storage/archive/mirror_transaction.c storage/archive/mirror_transaction.h \
	storage/archive/mirror_walk.c storage/archive/mirror_walk.h \
	storage/archive/names.c storage/archive/names.h \
	storage/archive/object.c storage/archive/object.h \
	storage/archive/postgres.c storage/archive/postgres.h \
	storage/archive/postgres_connection.c storage/archive/postgres_connection.h \
	storage/archive/postgres_errors.c storage/archive/postgres_errors.h \
	storage/archive/postgres_schema.c storage/archive/postgres_schema.h \
	storage/archive/postgres_statement.c storage/archive/postgres_statement.h \
	storage/archive/postgres_tables.c storage/archive/postgres_tables.h \
	storage/archive/postgres_targets.c storage/archive/postgres_targets.h \
	storage/archive/postgres_upload.c storage/archive/postgres_upload.h \
	storage/archive/postgres_url.c storage/archive/postgres_url.h \
	storage/archive/prune.c storage/archive/prune.h \
	storage/archive/repository.c storage/archive/repository.h \
	storage/archive/repository_private.h \
	storage/archive/restore.c storage/archive/restore.h \
	storage/archive/restore_private.h \
	storage/archive/restore_replay.c \
	storage/archive/retention.c storage/archive/retention.h \
	storage/archive/s3.c storage/archive/s3.h \
	storage/archive/s3_answer.c storage/archive/s3_answer.h \
	storage/archive/s3_call.c storage/archive/s3_call.h \
	storage/archive/s3_create.c storage/archive/s3_create.h \
	storage/archive/s3_settings.c storage/archive/s3_settings.h \
	storage/archive/sigv4.c storage/archive/sigv4.h \
	storage/archive/xml.c storage/archive/xml.h \
	storage/bulk.c storage/bulk.h \
	storage/catch_up.c storage/catch_up.h \
	storage/change.c storage/change.h \
	storage/command.c storage/command.h \
	storage/cursor.c \
	storage/document.c storage/document.h \
	storage/draft.c storage/draft.h \
	storage/entry.c storage/entry.h \
	storage/erasure.c storage/erasure.h \
	storage/event.c storage/event.h \
	storage/event_log.c storage/event_log.h \
	storage/execution.c storage/execution.h \
	storage/expiry.c storage/expiry.h \
	storage/feature.c storage/feature.h \
	storage/flush.c \
	storage/front.c \
	storage/gap.c storage/gap.h \
	storage/idempotency.c storage/idempotency.h \
	storage/get.c \
	storage/image.c storage/image.h \
	storage/image_export.c storage/image_export.h \
	storage/image_file.c storage/image_file.h \
	storage/image_import.c storage/image_import.h \
	storage/image_spool.c storage/image_spool.h \
	storage/image_spool_make.c \
	storage/image_spool_private.h \
	storage/issuer.c storage/issuer.h \
	storage/item.c storage/item.h storage/item_record.c storage/item_record.h \
	storage/journal.c storage/journal.h \
	storage/journal_files.c storage/journal_files.h \
	storage/jsontext.c storage/jsontext.h \
	storage/jsontext_token.c \
	storage/keys.c storage/keys.h \
	storage/machine.c storage/machine.h \
	storage/maintenance.c storage/maintenance.h \
	storage/member.c \
	storage/memtable.c storage/memtable.h \
	storage/merge.c storage/merge.h \
	storage/metadata.c storage/metadata.h \
	storage/namespace.c storage/namespace.h \
	storage/noun.c storage/noun.h \
	storage/operation.c storage/operation.h \
	storage/operation_codec.c storage/operation_codec.h \
	storage/outline.c storage/outline.h \
	storage/paced_writes.c storage/paced_writes.h \
	storage/patch.c storage/patch.h \
	storage/preconditions.c storage/preconditions.h \
	storage/origin.c storage/origin.h \
	storage/quota.c storage/quota.h \
	storage/rates.c storage/rates.h \
	storage/rebase.c storage/rebase.h \
	storage/read_ahead.c storage/read_ahead.h \
	storage/record.c storage/record.h \
	storage/replay.c storage/replay.h \
	storage/result.c storage/result.h \
	storage/rewrite.c storage/rewrite.h \
	storage/rights.c storage/rights.h \
	storage/row_format.c storage/row_format.h \
	storage/rows.c storage/rows.h \
	storage/scrub.c storage/scrub.h \
	storage/session.c storage/session.h \
	storage/session_index.c storage/session_index.h \
	storage/session_user.c storage/session_user.h \
	storage/step.c storage/step.h \
	storage/store.c storage/store.h \
	storage/store_private.h \
	storage/tasks/agent.c storage/tasks/agent.h \
	storage/tasks/codec.c \
	storage/tasks/create.c \
	storage/tasks/fields.h \
	storage/tasks/held.c storage/tasks/held.h \
	storage/tasks/instance.c storage/tasks/instance.h \
	storage/tasks/life.c storage/tasks/life.h \
	storage/tasks/look.c storage/tasks/look.h \
	storage/tasks/owner.c storage/tasks/owner.h \
	storage/tasks/poll.c \
	storage/tasks/result.c storage/tasks/result.h \
	storage/tasks/rows.c storage/tasks/rows.h \
	storage/tasks/schedule.c storage/tasks/schedule.h \
	storage/tasks/steps.c \
	storage/tasks/task.c storage/tasks/task.h \
	storage/throttle.c storage/throttle.h \
	storage/token.c storage/token.h \
	storage/totals.c storage/totals.h \
	storage/txn.c \
	storage/view.c storage/view.h storage/view_walk.h \
	storage/volume.c storage/volume.h

# --- raft: agreement ------------------------------------------------------------------------------

libraftroom_a_SOURCES = \
	raft/agreement.c raft/agreement.h \
	raft/agreement_backlog.c \
	raft/agreement_drafts.c \
	raft/agreement_execution.c \
	raft/agreement_features.c \
	raft/agreement_joining.c \
	raft/agreement_leading.c \
	raft/agreement_leases.c \
	raft/agreement_members.c \
	raft/agreement_private.h \
	raft/agreement_reads.c \
	raft/agreement_states.c \
	raft/agreement_succession.c \
	raft/agreement_watch.c \
	raft/allocator.c raft/allocator.h \
	raft/backlog.c raft/backlog.h \
	raft/batch.c raft/batch.h \
	raft/bootstrap.c raft/bootstrap.h \
	raft/channel.c raft/channel.h \
	raft/cluster_time.c raft/cluster_time.h \
	raft/comparison.c raft/comparison.h \
	raft/dial.c raft/dial.h \
	raft/disk.c raft/disk.h \
	raft/donor_link.c raft/donor_link.h \
	raft/draft_table.c raft/draft_table.h \
	raft/drafts.c raft/drafts.h \
	raft/forming.c raft/forming.h \
	raft/frame.c raft/frame.h \
	raft/identity.c raft/identity.h \
	raft/inbox.c raft/inbox.h \
	raft/initial_cluster.c raft/initial_cluster.h \
	raft/joining.c raft/joining.h \
	raft/journal_need.c raft/journal_need.h \
	raft/known_places.c raft/known_places.h \
	raft/lease_table.c raft/lease_table.h \
	raft/due_schedules.c raft/due_schedules.h \
	raft/timekeeper.c raft/timekeeper.h \
	raft/loaded.c raft/loaded.h \
	raft/level_age.c raft/level_age.h \
	raft/log_age.c raft/log_age.h \
	raft/log_submitter.c raft/log_submitter.h \
	raft/member_name.c raft/member_name.h \
	raft/members.c raft/members.h \
	raft/messages.c raft/messages.h \
	raft/membership.c raft/membership.h \
	raft/membership_judge.c \
	raft/membership_replace.c \
	raft/membership_restart.c \
	raft/membership_table.c \
	raft/node.c raft/node.h \
	raft/node_archive.c \
	raft/node_identity.c \
	raft/node_messages.c \
	raft/node_parts.c \
	raft/node_private.h \
	raft/node_state.c \
	raft/nowhere.c raft/nowhere.h \
	raft/offline.c raft/offline.h \
	raft/offline_members.c raft/offline_members.h \
	raft/peer.c raft/peer.h raft/peer_private.h \
	raft/peer_guests.c \
	raft/peer_keys.c raft/peer_keys.h \
	raft/pointers.c raft/pointers.h \
	raft/preallocation.c raft/preallocation.h \
	raft/presence.c raft/presence.h \
	raft/promise.c raft/promise.h \
	raft/proposer.c raft/proposer.h \
	raft/read_index.c raft/read_index.h \
	raft/received.c raft/received.h \
	raft/seam.c raft/seam.h \
	raft/seam_io.c \
	raft/seam_members.c \
	raft/seam_private.h \
	raft/seam_receive.c \
	raft/seam_send.c \
	raft/seed.c raft/seed.h \
	raft/segments.c raft/segments.h \
	raft/state_receiver.c raft/state_receiver.h \
	raft/state_sender.c raft/state_sender.h \
	raft/state_transfer.c raft/state_transfer.h \
	raft/step_receiver.c raft/step_receiver.h \
	raft/temporary_file.c raft/temporary_file.h \
	raft/transport.c raft/transport.h \
	raft/warnings.c raft/warnings.h \
	raft/watcher.c raft/watcher.h

# --- api: what clients see ------------------------------------------------------------------------

libapi_a_SOURCES = \
	api/access.c api/access.h \
	api/scope.c api/scope.h \
	api/archives.c api/archives.h \
	api/agents.c \
	api/arena.c api/arena.h \
	api/base64.c api/base64.h \
	api/body_source.h \
	api/cluster.c \
	api/cluster_warnings.c api/cluster_warnings.h \
	api/change_feed.c \
	api/caller.c api/caller.h \
	api/certificate_files.c api/certificate_files.h \
	api/certificates.c api/certificates.h \
	api/claims.c \
	api/client_rates.c api/client_rates.h \
	api/client_socket.c api/client_socket.h \
	api/connection.c api/connection.h \
	api/connection_output.c \
	api/connection_private.h \
	api/connections.c \
	api/context.h \
	api/cors.c api/cors.h \
	api/cursor.c api/cursor.h \
	api/deadlines.c api/deadlines.h \
	api/erasures.c \
	api/draft_follower.c api/draft_follower.h \
	api/drafts.c \
	api/event_stream.c \
	api/events.c \
	api/fields.c api/fields.h \
	api/handlers.h \
	api/health.c \
	api/host.c api/host.h \
	api/http.c api/http.h \
	api/images.c api/images.h \
	api/input.c api/input.h \
	api/issuer_fields.c api/issuer_fields.h \
	api/issuer_origins.c api/issuer_origins.h \
	api/issuers.c \
	api/items.c \
	api/items_by_key.c \
	api/jwt.c api/jwt.h \
	api/jwt_key_files.c api/jwt_key_files.h \
	api/jwt_keys.c api/jwt_keys.h \
	api/known_issuers.c api/known_issuers.h \
	api/listener.c api/listener.h \
	api/late_refusal.c api/late_refusal.h \
	api/live_body.c api/live_body.h \
	api/members.c \
	api/metrics.c api/metrics.h \
	api/metrics_archive.c \
	api/metrics_mirror.c \
	api/metrics_node.c api/metrics_node.h \
	api/metrics_process.c \
	api/metrics_state.c \
	api/mirrors.h \
	api/namespaces.c \
	api/openapi.c \
	api/operations.h \
	api/page.c api/page.h \
	api/place.c api/place.h \
	api/params.c api/params.h \
	api/poll_requests.c \
	api/poll_shares.c api/poll_shares.h \
	api/poll_turns.c api/poll_turns.h \
	api/polls.c api/polls.h \
	api/problem.c api/problem.h \
	api/problem_pages.c \
	api/proxies.c api/proxies.h \
	api/ranges.c api/ranges.h \
	api/reads.c api/reads.h \
	api/recent_tokens.c api/recent_tokens.h \
	api/render.c api/render.h \
	api/render_issuers.c api/render_issuers.h \
	api/render_tasks.c api/render_tasks.h \
	api/render_tokens.c api/render_tokens.h \
	api/request.c api/request.h \
	api/response.c api/response.h \
	api/router.c api/router.h \
	api/routes.c \
	api/server.c api/server.h \
	api/schedule_fields.c api/schedule_fields.h \
	api/schedules.c \
	api/sessions.c \
	api/snapshot.c \
	api/subscription.c api/subscription.h \
	api/task_fields.c api/task_fields.h \
	api/task_follower.c api/task_follower.h \
	api/tasks.c \
	api/token_fields.c api/token_fields.h \
	api/tokens.c \
	api/transaction_reads.c api/transaction_reads.h \
	api/transactions.c \
	api/user_tokens.c api/user_tokens.h \
	api/watches.c api/watches.h \
	api/words.c api/words.h \
	api/worker_fields.c api/worker_fields.h \
	api/write.c api/write.h \
	api/write_render.c
# Its bytes are part of the program.
api/openapi.$(OBJEXT): $(top_srcdir)/docs/openapi.json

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
	tools/authorization.c tools/authorization.h \
	tools/bench_connection.c tools/bench_connection.h \
	tools/bench_failover.c tools/bench_failover.h \
	tools/bench_load.c tools/bench_load.h \
	tools/bench_options.c tools/bench_options.h \
	tools/bench_report.c tools/bench_report.h \
	tools/bench_request.c tools/bench_request.h \
	tools/bench_tasks.c tools/bench_tasks.h \
	tools/bench_ticker.c tools/bench_ticker.h \
	tools/bench_work.c tools/bench_work.h \
	tools/cli_access.c tools/cli_access.h \
	tools/cli_archive.c tools/cli_archive.h \
	tools/cli_archive_copy.c \
	tools/cli_archive_full.c \
	tools/cli_archive_prune.c \
	tools/cli_client.c tools/cli_client.h \
	tools/cli_command.c tools/cli_command.h \
	tools/cli_completion.c \
	tools/cli_download.c tools/cli_download.h \
	tools/cli_follow.c \
	tools/cli_help.c \
	tools/cli_invite.c \
	tools/cli_issuer.c \
	tools/cli_item.c \
	tools/cli_member.c \
	tools/cli_namespace.c \
	tools/cli_offline.c \
	tools/cli_options.c tools/cli_options.h \
	tools/cli_ping.c \
	tools/cli_problem.c tools/cli_problem.h \
	tools/cli_progress.c tools/cli_progress.h \
	tools/cli_retry.c tools/cli_retry.h \
	tools/cli_run.c tools/cli_run.h \
	tools/cli_session.c \
	tools/cli_snapshot.c tools/cli_snapshot.h \
	tools/cli_snapshot_save.c \
	tools/cli_snapshot_stream.c \
	tools/cli_status.c \
	tools/cli_table.c tools/cli_table.h \
	tools/cli_task.c \
	tools/cli_text.c tools/cli_text.h \
	tools/cli_tls.c \
	tools/cli_token.c \
	tools/cli_user.c \
	tools/data_owner.c tools/data_owner.h \
	tools/endpoint.h \
	tools/histogram.c tools/histogram.h \
	tools/issuer_keys.c tools/issuer_keys.h \
	tools/node_socket.c tools/node_socket.h \
	tools/output_file.c tools/output_file.h
holdfast_SOURCES = tools/holdfast.c
holdfast_LDADD = libtools.a $(ROOMS)
holdfast_bench_SOURCES = tools/holdfast-bench.c
holdfast_bench_LDADD = libtools.a $(ROOMS)
tools_bench_delivery_SOURCES = tools/bench-delivery.c
tools_bench_delivery_LDADD = libbase.a
tools_bench_etcd_SOURCES = tools/bench-etcd.c
tools_bench_etcd_CFLAGS = $(AM_CFLAGS) $(NGHTTP2_CFLAGS)
tools_bench_etcd_LDADD = libtools.a libbase.a $(NGHTTP2_LIBS)
tools_bench_floor_SOURCES = tools/bench-floor.c
tools_bench_floor_LDADD = libbase.a
tools_bench_handshakes_SOURCES = tools/bench-handshakes.c
tools_bench_handshakes_LDADD = libbase.a $(CRYPTO_LIBS)

# --- tests ----------------------------------------------------------------------------------------

# What several tests use. Every program below is linked with it, and with all of the product.
EXTRA_LIBRARIES = tests/lib/libtests.a tests/sim/libsim.a
CLEANFILES += $(EXTRA_LIBRARIES)
LDADD = tests/lib/libtests.a libtools.a $(ROOMS) $(CMOCKA_LIBS)
tests_lib_libtests_a_SOURCES = \
	tests/lib/api_fixture.c tests/lib/api_fixture.h \
	tests/lib/archive_chain.c tests/lib/archive_chain.h \
	tests/lib/archive_fixture.c tests/lib/archive_fixture.h \
	tests/lib/archive_place.c tests/lib/archive_place.h \
	tests/lib/archive_watch.c tests/lib/archive_watch.h \
	tests/lib/archived_cluster.c tests/lib/archived_cluster.h \
	tests/lib/browser.c tests/lib/browser.h \
	tests/lib/cli_fixture.c tests/lib/cli_fixture.h \
	tests/lib/cluster.c tests/lib/cluster.h \
	tests/lib/command_line.c tests/lib/command_line.h \
	tests/lib/deadline.c tests/lib/deadline.h \
	tests/lib/disk_counts.h \
	tests/lib/disk_fixture.c tests/lib/disk_fixture.h \
	tests/lib/event_fixture.c tests/lib/event_fixture.h \
	tests/lib/event_log_client.c tests/lib/event_log_client.h \
	tests/lib/execution_fixture.c tests/lib/execution_fixture.h \
	tests/lib/expect.c tests/lib/expect.h \
	tests/lib/fault.c tests/lib/fault.h \
	tests/lib/faulty_disk.c tests/lib/faulty_disk.h \
	tests/lib/golden.c tests/lib/golden.h \
	tests/lib/fstab.c tests/lib/fstab.h \
	tests/lib/http_client.c tests/lib/http_client.h \
	tests/lib/jwt_issuer.c tests/lib/jwt_issuer.h \
	tests/lib/lease_fixture.c tests/lib/lease_fixture.h \
	tests/lib/linearizability.c tests/lib/linearizability.h \
	tests/lib/log_model.c tests/lib/log_model.h \
	tests/lib/logs.c tests/lib/logs.h \
	tests/lib/member_changes.c tests/lib/member_changes.h \
	tests/lib/merge_fixture.c tests/lib/merge_fixture.h \
	tests/lib/mirror_fixture.c tests/lib/mirror_fixture.h \
	tests/lib/mirror_model.c tests/lib/mirror_model.h \
	tests/lib/mirror_rows.c tests/lib/mirror_rows.h \
	tests/lib/mirror_rows_tables.c \
	tests/lib/network.c tests/lib/network.h \
	tests/lib/offline_fixture.c tests/lib/offline_fixture.h \
	tests/lib/openapi_comparison.c tests/lib/openapi_comparison.h \
	tests/lib/peer_fixture.c tests/lib/peer_fixture.h \
	tests/lib/ports.c tests/lib/ports.h \
	tests/lib/postgres_fixture.c tests/lib/postgres_fixture.h \
	tests/lib/postgres_server.c tests/lib/postgres_server.h \
	tests/lib/process.c tests/lib/process.h \
	tests/lib/registers.c tests/lib/registers.h \
	tests/lib/relay.c tests/lib/relay.h \
	tests/lib/releases.c tests/lib/releases.h \
	tests/lib/repository_contract.c tests/lib/repository_contract.h \
	tests/lib/rgw_server.c tests/lib/rgw_server.h \
	tests/lib/s3_fixture.c tests/lib/s3_fixture.h \
	tests/lib/s3_stub.c tests/lib/s3_stub.h \
	tests/lib/random_json.c tests/lib/random_json.h \
	tests/lib/sample_data.c tests/lib/sample_data.h \
	tests/lib/scratch.c tests/lib/scratch.h \
	tests/lib/served_cluster.c tests/lib/served_cluster.h \
	tests/lib/split_key_update.c tests/lib/split_key_update.h \
	tests/lib/state.c tests/lib/state.h \
	tests/lib/task_fixture.c tests/lib/task_fixture.h \
	tests/lib/state_work.c tests/lib/state_work.h \
	tests/lib/stub_server.c tests/lib/stub_server.h \
	tests/lib/tree_merge.c tests/lib/tree_merge.h \
	tests/lib/two_addresses.c tests/lib/two_addresses.h \
	tests/lib/under_load.c tests/lib/under_load.h \
	tests/lib/users_fixture.c tests/lib/users_fixture.h \
	tests/lib/walked_counters.c tests/lib/walked_counters.h \
	tests/lib/writers.c tests/lib/writers.h

# One program per module: tests/unit/test_NAME.c.
unit_tests = \
	tests/sim/test_backlog \
	tests/sim/test_leaders \
	tests/sim/test_leases \
	tests/sim/test_lost_disks \
	tests/sim/test_restarts \
	tests/sim/test_seam \
	tests/sim/test_sim \
	tests/unit/test_acceptor \
	tests/unit/test_access \
	tests/unit/test_address \
	tests/unit/test_applier \
	tests/unit/test_archive \
	tests/unit/test_archive_ahead \
	tests/unit/test_archive_chain \
	tests/unit/test_archive_damage \
	tests/unit/test_archive_directory \
	tests/unit/test_archive_lag \
	tests/unit/test_archive_lessons \
	tests/unit/test_archive_lessons_objects \
	tests/unit/test_archive_loss \
	tests/unit/test_archive_merge \
	tests/unit/test_archive_merge_faults \
	tests/unit/test_archive_no_links \
	tests/unit/test_archive_object \
	tests/unit/test_archive_trials \
	tests/unit/test_archives_api \
	tests/unit/test_authority_file \
	tests/unit/test_aws_credentials \
	tests/unit/test_base \
	tests/unit/test_batch \
	tests/unit/test_bench_load \
	tests/unit/test_bench_work \
	tests/unit/test_bootstrap \
	tests/unit/test_budget \
	tests/unit/test_certificates \
	tests/unit/test_change \
	tests/unit/test_change_feed \
	tests/unit/test_client_rates \
	tests/unit/test_cli \
	tests/unit/test_cli_archive \
	tests/unit/test_cli_completion \
	tests/unit/test_cli_download \
	tests/unit/test_cli_follow \
	tests/unit/test_cli_issuer \
	tests/unit/test_cli_members \
	tests/unit/test_cli_run \
	tests/unit/test_cli_status \
	tests/unit/test_cli_table \
	tests/unit/test_cli_text \
	tests/unit/test_cli_token \
	tests/unit/test_cli_tls \
	tests/unit/test_cluster_time \
	tests/unit/test_command \
	tests/unit/test_comparison \
	tests/unit/test_config_file \
	tests/unit/test_cors \
	tests/unit/test_cron \
	tests/unit/test_cursor \
	tests/unit/test_data_owner \
	tests/unit/test_deadlines \
	tests/unit/test_dial \
	tests/unit/test_disk \
	tests/unit/test_document \
	tests/unit/test_entry \
	tests/unit/test_erasure \
	tests/unit/test_erasures_api \
	tests/unit/test_event \
	tests/unit/test_event_log \
	tests/unit/test_drafts \
	tests/unit/test_drafts_api \
	tests/unit/test_event_stream \
	tests/unit/test_exchange \
	tests/unit/test_expiry \
	tests/unit/test_file_systems \
	tests/unit/test_flush_faults \
	tests/unit/test_foreign_keys \
	tests/unit/test_frame \
	tests/unit/test_front \
	tests/unit/test_full_due \
	tests/unit/test_gap \
	tests/unit/test_golden_files \
	tests/unit/test_golden_image \
	tests/unit/test_golden_log \
	tests/unit/test_golden_numbers \
	tests/unit/test_golden_results \
	tests/unit/test_golden_rows \
	tests/unit/test_golden_state \
	tests/unit/test_golden_tasks \
	tests/unit/test_grammar \
	tests/unit/test_histogram \
	tests/unit/test_host \
	tests/unit/test_http \
	tests/unit/test_identity \
	tests/unit/test_image \
	tests/unit/test_image_import \
	tests/unit/test_image_spool \
	tests/unit/test_inbox \
	tests/unit/test_initial_cluster \
	tests/unit/test_invalid_names \
	tests/unit/test_invitation \
	tests/unit/test_invited_node \
	tests/unit/test_issuer \
	tests/unit/test_issuers_api \
	tests/unit/test_item \
	tests/unit/test_item_record \
	tests/unit/test_items_api \
	tests/unit/test_join \
	tests/unit/test_joining \
	tests/unit/test_journal \
	tests/unit/test_journal_hold \
	tests/unit/test_journal_need \
	tests/unit/test_joins \
	tests/unit/test_jsontext \
	tests/unit/test_jwt \
	tests/unit/test_jwt_keys \
	tests/unit/test_keys \
	tests/unit/test_known_places \
	tests/unit/test_lanes \
	tests/unit/test_large_writes \
	tests/unit/test_large_changes \
	tests/unit/test_layers \
	tests/unit/test_lease_table \
	tests/unit/test_leases \
	tests/unit/test_level_age \
	tests/unit/test_limits_api \
	tests/unit/test_linearizability \
	tests/unit/test_listener \
	tests/unit/test_log_submitter \
	tests/unit/test_long_tasks \
	tests/unit/test_lookup \
	tests/unit/test_machine \
	tests/unit/test_member \
	tests/unit/test_members_api \
	tests/unit/test_membership \
	tests/unit/test_memory \
	tests/unit/test_memtable \
	tests/unit/test_merge \
	tests/unit/test_messages \
	tests/unit/test_mirror_batch \
	tests/unit/test_mirror_source \
	tests/unit/test_namespace \
	tests/unit/test_namespaces_api \
	tests/unit/test_node \
	tests/unit/test_offline \
	tests/unit/test_offline_faults \
	tests/unit/test_options \
	tests/unit/test_output_file \
	tests/unit/test_outline \
	tests/unit/test_own_sessions \
	tests/unit/test_owners_api \
	tests/unit/test_paced_writes \
	tests/unit/test_params \
	tests/unit/test_peer \
	tests/unit/test_peer_keys \
	tests/unit/test_pointers \
	tests/unit/test_poll_turns \
	tests/unit/test_postgres_url \
	tests/unit/test_polls_api \
	tests/unit/test_preconditions \
	tests/unit/test_problem \
	tests/unit/test_promise \
	tests/unit/test_quantity \
	tests/unit/test_quotas \
	tests/unit/test_random_requests \
	tests/unit/test_ranges \
	tests/unit/test_rates \
	tests/unit/test_reach \
	tests/unit/test_read_index \
	tests/unit/test_reads \
	tests/unit/test_rebase \
	tests/unit/test_recent_tokens \
	tests/unit/test_record \
	tests/unit/test_released_interface \
	tests/unit/test_removal \
	tests/unit/test_render \
	tests/unit/test_renewals \
	tests/unit/test_read_ahead \
	tests/unit/test_replay \
	tests/unit/test_replicas \
	tests/unit/test_restored_twice \
	tests/unit/test_result \
	tests/unit/test_router \
	tests/unit/test_rows \
	tests/unit/test_s3 \
	tests/unit/test_s3_reads \
	tests/unit/test_s3_refusals \
	tests/unit/test_saved_text \
	tests/unit/test_schedule_interrupts \
	tests/unit/test_scrub \
	tests/unit/test_segments \
	tests/unit/test_server \
	tests/unit/test_server_clients \
	tests/unit/test_proxies_setting \
	tests/unit/test_rights \
	tests/unit/test_server_clients_tls \
	tests/unit/test_schedule_times \
	tests/unit/test_schedules \
	tests/unit/test_schedules_api \
	tests/unit/test_server_handshakes \
	tests/unit/test_server_health \
	tests/unit/test_server_health_tls \
	tests/unit/test_server_memory \
	tests/unit/test_server_open_bodies \
	tests/unit/test_server_open_bodies_tls \
	tests/unit/test_server_streams \
	tests/unit/test_server_streams_tls \
	tests/unit/test_server_tls \
	tests/unit/test_session \
	tests/unit/test_scope \
	tests/unit/test_session_user \
	tests/unit/test_sessions_api \
	tests/unit/test_sigv4 \
	tests/unit/test_snapshot_api \
	tests/unit/test_start \
	tests/unit/test_state_transfer \
	tests/unit/test_statistics \
	tests/unit/test_store \
	tests/unit/test_subscription \
	tests/unit/test_suggestion \
	tests/unit/test_task_growth \
	tests/unit/test_task_patterns_api \
	tests/unit/test_tasks \
	tests/unit/test_tasks_api \
	tests/unit/test_tasks_model \
	tests/unit/test_throttle \
	tests/unit/test_timestamp \
	tests/unit/test_tls \
	tests/unit/test_token \
	tests/unit/test_tokens_api \
	tests/unit/test_totals \
	tests/unit/test_transactions_api \
	tests/unit/test_transport \
	tests/unit/test_usage \
	tests/unit/test_user_tokens \
	tests/unit/test_volume \
	tests/unit/test_warnings \
	tests/unit/test_watches \
	tests/unit/test_zone

# Real processes under real faults: tests/cluster/README.md.
cluster_tests = \
	tests/cluster/test_api \
	tests/cluster/test_archive \
	tests/cluster/test_archive_soak \
	tests/cluster/test_bootstrap \
	tests/cluster/test_browser \
	tests/cluster/test_catch_up \
	tests/cluster/test_chaos \
	tests/cluster/test_disk \
	tests/cluster/test_durability \
	tests/cluster/test_encryption \
	tests/cluster/test_erasure \
	tests/cluster/test_cut_off \
	tests/cluster/test_drafts \
	tests/cluster/test_event_streams \
	tests/cluster/test_feature_level \
	tests/cluster/test_http \
	tests/cluster/test_invitations \
	tests/cluster/test_kill \
	tests/cluster/test_large_requests \
	tests/cluster/test_lost_disks \
	tests/cluster/test_lost_workers \
	tests/cluster/test_many_streams \
	tests/cluster/test_members \
	tests/cluster/test_mirror \
	tests/cluster/test_mirror_roles \
	tests/cluster/test_mirror_tables \
	tests/cluster/test_pages \
	tests/cluster/test_polls \
	tests/cluster/test_postgres \
	tests/cluster/test_postgres_failover \
	tests/cluster/test_postgres_faults \
	tests/cluster/test_powercut \
	tests/cluster/test_process \
	tests/cluster/test_quotas \
	tests/cluster/test_rates \
	tests/cluster/test_restarts \
	tests/cluster/test_run_nodes \
	tests/cluster/test_s3 \
	tests/cluster/test_scrub \
	tests/cluster/test_shutdown \
	tests/cluster/test_snapshot \
	tests/cluster/test_state_transfer \
	tests/cluster/test_tasks \
	tests/cluster/test_tokens \
	tests/cluster/test_upgrade \
	tests/cluster/test_user_pages \
	tests/cluster/test_watchdog \
	tests/cluster/test_users

cluster_scripts = \
	tests/cluster/test_check_execution \
	tests/cluster/test_encrypted_nodes \
	tests/cluster/test_manual \
	tests/cluster/test_manual_archive \
	tests/cluster/test_manual_cli \
	tests/cluster/test_manual_postgres \
	tests/cluster/test_manual_security \
	tests/cluster/test_manual_workers \
	tests/cluster/test_missing_packages \
	tests/cluster/test_proxies \
	tests/cluster/test_rolling_restart \
	tests/cluster/test_idle_clients \
	tests/cluster/test_tls_clients \
	tests/deploy/test_alerts \
	tests/deploy/test_chart \
	tests/deploy/test_image \
	tests/deploy/test_package \
	tests/deploy/test_package_on_debian_13 \
	tests/deploy/test_proxies \
	tests/deploy/test_runbooks \
	tests/platform/test_long_chat \
	tests/platform/test_memory_limit \
	tests/platform/test_platform \
	tests/platform/test_resource_limits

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
	HOLDFAST_INTERPOSE='$(abs_builddir)/tests/lib/interpose.so'; export HOLDFAST_INTERPOSE; \
	HOLDFAST_CLOCK_SHIFT='$(abs_builddir)/tests/lib/clock_shift.so'; export HOLDFAST_CLOCK_SHIFT; \
	HOLDFAST_DIE_AT_STEP='$(abs_builddir)/tests/lib/die_at_step.so'; export HOLDFAST_DIE_AT_STEP; \
	HOLDFAST_NOSYNC='$(abs_builddir)/tests/lib/nosync.so'; export HOLDFAST_NOSYNC; \
	HOLDFAST_SILENT_RESOLVER='$(abs_builddir)/tests/lib/silent_resolver.so'; export HOLDFAST_SILENT_RESOLVER; \
	HOLDFAST_STALL='$(abs_builddir)/tests/lib/stall.so'; export HOLDFAST_STALL; \
	HOLDFAST_POWERCUT_FS='$(abs_builddir)/tests/lib/powercut_fs'; export HOLDFAST_POWERCUT_FS; \
	HOLDFAST_CEPH_RGW='$(abs_top_srcdir)/tests/services/ceph-rgw'; export HOLDFAST_CEPH_RGW;

# Code of the product that is in no library.
tests_unit_test_join_SOURCES = \
	daemon/join.c \
	tests/lib/test_authority.c tests/lib/test_authority.h \
	tests/unit/test_join.c
tests_unit_test_config_file_SOURCES = tests/unit/test_config_file.c $(SETTINGS)
tests_unit_test_options_SOURCES = tests/unit/test_options.c $(SETTINGS)
tests_unit_test_start_SOURCES = tests/unit/test_start.c daemon/encryption.c daemon/start.c $(SETTINGS)

# A helper that stands in for part of the product, or that has a twin, is no member of the library: it
# is listed here by who uses it.
FAKE_NODE = tests/lib/fake_node.c tests/lib/fake_node.h
tests_unit_test_access_SOURCES = tests/unit/test_access.c tests/lib/test_authority.c \
	tests/lib/test_authority.h $(FAKE_NODE)
tests_unit_test_archives_api_SOURCES = tests/unit/test_archives_api.c $(FAKE_NODE)
tests_unit_test_change_feed_SOURCES = tests/unit/test_change_feed.c $(FAKE_NODE)
tests_unit_test_client_rates_SOURCES = tests/unit/test_client_rates.c $(FAKE_NODE)
tests_unit_test_cors_SOURCES = tests/unit/test_cors.c $(FAKE_NODE)
tests_unit_test_erasures_api_SOURCES = tests/unit/test_erasures_api.c $(FAKE_NODE)
tests_unit_test_drafts_api_SOURCES = tests/unit/test_drafts_api.c $(FAKE_NODE)
tests_unit_test_event_stream_SOURCES = tests/unit/test_event_stream.c $(FAKE_NODE)
tests_unit_test_watches_SOURCES = tests/unit/test_watches.c $(FAKE_NODE)
tests_unit_test_host_SOURCES = tests/unit/test_host.c $(FAKE_NODE)
tests_unit_test_items_api_SOURCES = tests/unit/test_items_api.c $(FAKE_NODE)
tests_unit_test_large_writes_SOURCES = tests/unit/test_large_writes.c $(FAKE_NODE)
tests_unit_test_limits_api_SOURCES = tests/unit/test_limits_api.c $(FAKE_NODE)
tests_unit_test_members_api_SOURCES = \
	tests/lib/test_authority.c tests/lib/test_authority.h \
	tests/unit/test_members_api.c $(FAKE_NODE)
tests_unit_test_params_SOURCES = tests/unit/test_params.c $(FAKE_NODE)
tests_unit_test_poll_turns_SOURCES = tests/unit/test_poll_turns.c $(FAKE_NODE)
tests_unit_test_reads_SOURCES = tests/unit/test_reads.c $(FAKE_NODE)
tests_unit_test_namespaces_api_SOURCES = tests/unit/test_namespaces_api.c $(FAKE_NODE)
tests_unit_test_invalid_names_SOURCES = tests/unit/test_invalid_names.c $(FAKE_NODE)
tests_unit_test_issuers_api_SOURCES = tests/unit/test_issuers_api.c $(FAKE_NODE)
tests_unit_test_tokens_api_SOURCES = tests/unit/test_tokens_api.c $(FAKE_NODE)
tests_unit_test_random_requests_SOURCES = \
	tests/lib/random_requests.c tests/lib/random_requests.h \
	tests/unit/test_random_requests.c $(FAKE_NODE)
tests_unit_test_totals_SOURCES = tests/unit/test_totals.c $(FAKE_NODE)
tests_unit_test_restored_twice_SOURCES = tests/unit/test_restored_twice.c $(FAKE_NODE)
tests_unit_test_own_sessions_SOURCES = tests/unit/test_own_sessions.c $(FAKE_NODE)
tests_unit_test_scope_SOURCES = tests/unit/test_scope.c $(FAKE_NODE)
tests_unit_test_sessions_api_SOURCES = tests/unit/test_sessions_api.c $(FAKE_NODE)
tests_unit_test_owners_api_SOURCES = tests/unit/test_owners_api.c $(FAKE_NODE)
tests_unit_test_polls_api_SOURCES = tests/unit/test_polls_api.c $(FAKE_NODE)
tests_unit_test_schedules_api_SOURCES = tests/unit/test_schedules_api.c $(FAKE_NODE)
tests_unit_test_task_patterns_api_SOURCES = tests/unit/test_task_patterns_api.c $(FAKE_NODE)
tests_unit_test_tasks_api_SOURCES = tests/unit/test_tasks_api.c $(FAKE_NODE)
tests_unit_test_snapshot_api_SOURCES = tests/unit/test_snapshot_api.c $(FAKE_NODE)
tests_unit_test_subscription_SOURCES = tests/unit/test_subscription.c $(FAKE_NODE)
tests_unit_test_transactions_api_SOURCES = tests/unit/test_transactions_api.c $(FAKE_NODE)
SERVER_FIXTURE = \
	tests/lib/client.c tests/lib/client.h \
	tests/lib/server_fixture.c tests/lib/server_fixture.h
tests_unit_test_acceptor_SOURCES = \
	tests/lib/client.c tests/lib/client.h tests/unit/test_acceptor.c
tests_unit_test_server_SOURCES = tests/unit/test_server.c $(SERVER_FIXTURE)
tests_unit_test_server_clients_SOURCES = tests/unit/test_server_clients.c $(SERVER_FIXTURE)
tests_unit_test_server_health_SOURCES = tests/unit/test_server_health.c $(SERVER_FIXTURE)
tests_unit_test_server_memory_SOURCES = tests/unit/test_server_memory.c $(SERVER_FIXTURE)
tests_unit_test_server_memory_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=realloc
tests_unit_test_server_open_bodies_SOURCES = \
	tests/lib/stream_client.c tests/lib/stream_client.h \
	tests/unit/test_server_open_bodies.c $(SERVER_FIXTURE)
tests_unit_test_server_streams_SOURCES = tests/unit/test_server_streams.c $(SERVER_FIXTURE)
# The same again, over TLS.
SECURE_CLIENT = \
	tests/lib/secure_client.c tests/lib/secure_client.h \
	tests/lib/test_authority.c tests/lib/test_authority.h
tests_unit_test_server_handshakes_SOURCES = \
	tests/unit/test_server_handshakes.c $(SECURE_CLIENT) $(SERVER_FIXTURE)
tests_unit_test_certificates_SOURCES = \
	tests/lib/test_authority.c tests/lib/test_authority.h \
	tests/lib/test_certificate.c tests/lib/test_certificate.h \
	tests/unit/test_certificates.c
SECURE_COVER = tests/lib/secure_cover.c $(SECURE_CLIENT)
tests_unit_test_server_tls_SOURCES = $(tests_unit_test_server_SOURCES) $(SECURE_COVER)
tests_unit_test_server_clients_tls_SOURCES = \
	$(tests_unit_test_server_clients_SOURCES) $(SECURE_COVER)
tests_unit_test_server_health_tls_SOURCES = \
	$(tests_unit_test_server_health_SOURCES) $(SECURE_COVER)
tests_unit_test_server_open_bodies_tls_SOURCES = \
	$(tests_unit_test_server_open_bodies_SOURCES) $(SECURE_COVER)
tests_unit_test_server_streams_tls_SOURCES = \
	$(tests_unit_test_server_streams_SOURCES) $(SECURE_COVER)
tests_cluster_test_cut_off_SOURCES = \
	tests/lib/client.c tests/lib/client.h \
	tests/lib/stream_client.c tests/lib/stream_client.h \
	tests/cluster/test_cut_off.c
tests_cluster_test_drafts_SOURCES = \
	tests/lib/client.c tests/lib/client.h \
	tests/lib/stream_client.c tests/lib/stream_client.h \
	tests/cluster/test_drafts.c
tests_cluster_test_mirror_SOURCES = tests/cluster/test_mirror.c tests/lib/mirror_rows_node.c
tests_cluster_test_upgrade_SOURCES = tests/cluster/test_upgrade.c tests/lib/mirror_rows_node.c
tests_cluster_test_mirror_roles_SOURCES = tests/cluster/test_mirror_roles.c tests/lib/mirror_rows_state.c
tests_cluster_test_mirror_tables_SOURCES = tests/cluster/test_mirror_tables.c tests/lib/mirror_rows_state.c
tests_cluster_test_postgres_failover_SOURCES = \
	tests/cluster/test_postgres_failover.c tests/lib/mirror_rows_state.c
tests_unit_test_mirror_source_SOURCES = tests/unit/test_mirror_source.c tests/lib/mirror_rows_state.c

tests_cluster_test_chaos_SOURCES = \
	tests/cluster/nemesis.h \
	tests/cluster/nemesis_bits.c \
	tests/cluster/nemesis_clock.c \
	tests/cluster/nemesis_disk.c \
	tests/cluster/nemesis_members.c \
	tests/cluster/nemesis_network.c \
	tests/cluster/nemesis_process.c \
	tests/cluster/test_chaos.c

# System calls of what is tested fail one after the other (tests/lib/fault.h).
FAULTS = $(AM_LDFLAGS) \
	-Wl,--wrap=open,--wrap=openat,--wrap=read,--wrap=write,--wrap=fsync,--wrap=close \
	-Wl,--wrap=renameat,--wrap=link,--wrap=mkdir,--wrap=flock,--wrap=fstat,--wrap=mmap \
	-Wl,--wrap=opendir,--wrap=readdir,--wrap=fdatasync,--wrap=pwrite
tests_unit_test_archive_directory_LDFLAGS = $(FAULTS) -Wl,--wrap=setmntent
tests_unit_test_identity_LDFLAGS = $(FAULTS) -Wl,--wrap=setmntent
tests_unit_test_journal_LDFLAGS = $(FAULTS)
tests_unit_test_offline_faults_LDFLAGS = $(FAULTS)
tests_unit_test_pointers_LDFLAGS = $(FAULTS)
tests_unit_test_promise_LDFLAGS = $(FAULTS)
tests_unit_test_segments_LDFLAGS = $(FAULTS)

# Calls that a test stands in for.
tests_unit_test_archive_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=repository_remove
tests_unit_test_archive_ahead_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=repository_read
tests_unit_test_archive_lag_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=repository_create
tests_unit_test_archive_loss_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=repository_create,--wrap=repository_remove
tests_unit_test_archive_no_links_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=link
tests_unit_test_archive_lessons_objects_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=clock_gettime,--wrap=repository_create
MERGE_FAULTS = $(AM_LDFLAGS) \
	-Wl,--wrap=repository_create,--wrap=repository_read,--wrap=repository_remove
tests_unit_test_archive_merge_LDFLAGS = $(MERGE_FAULTS)
tests_unit_test_archive_merge_faults_LDFLAGS = $(MERGE_FAULTS)
tests_unit_test_flush_faults_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=mdb_env_create,--wrap=mdb_env_open,--wrap=mdb_txn_begin,--wrap=mdb_txn_renew \
	-Wl,--wrap=mdb_txn_commit,--wrap=mdb_dbi_open,--wrap=mdb_get,--wrap=mdb_put \
	-Wl,--wrap=mdb_cursor_open,--wrap=mdb_cursor_get,--wrap=mdb_cursor_put,--wrap=mdb_cursor_del
tests_unit_test_image_import_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=mdb_env_open,--wrap=mdb_txn_begin,--wrap=mdb_txn_commit,--wrap=mdb_dbi_open \
	-Wl,--wrap=mdb_put,--wrap=mdb_cursor_open,--wrap=mdb_cursor_put
tests_unit_test_disk_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=clock_sleep_ms
tests_unit_test_drafts_api_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=draft_was_appended
tests_unit_test_schedule_times_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=zone_open
tests_unit_test_zone_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=zone_open
tests_unit_test_cron_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=zone_offset
tests_unit_test_journal_hold_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=files_space
tests_unit_test_task_growth_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=memtable_get,--wrap=memtable_next,--wrap=memtable_put \
	-Wl,--wrap=memtable_seek,--wrap=mdb_cursor_get,--wrap=mdb_get
tests_unit_test_watches_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=change_read,--wrap=look_task
tests_unit_test_user_tokens_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=jwt_verify
tests_unit_test_replay_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=mdb_txn_commit

# Loaded into daemons.
preloads = tests/lib/clock_shift.so tests/lib/die_at_step.so tests/lib/interpose.so \
	tests/lib/nosync.so tests/lib/silent_resolver.so tests/lib/stall.so
EXTRA_DIST += $(cluster_scripts) tests/cluster/README.md tests/golden tests/lib/clock_shift.c \
	tests/lib/archive_servers tests/lib/booted_machines tests/lib/debian tests/lib/die_at_step.c \
	tests/lib/interpose.c tests/lib/kubernetes \
	tests/lib/machines tests/lib/manual tests/lib/nosync.c tests/lib/stall.c \
	tests/deploy/alerts.yml tests/lib/silent_resolver.c tests/platform tests/released tests/services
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
EXTRA_PROGRAMS += tests/lib/powercut_fs
CLEANFILES += tests/lib/powercut_fs
tests_lib_powercut_fs_CFLAGS = $(AM_CFLAGS) $(FUSE_CFLAGS)
tests_lib_powercut_fs_LDADD = $(FUSE_LIBS)
if HAVE_FUSE
check_DATA += tests/lib/powercut_fs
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
	tests/fuzz/fuzz_client_tls.c tests/lib/test_authority.c tests/lib/test_authority.h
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
	$(AM_TESTS_ENVIRONMENT) HOLDFAST_CHAOS_SECONDS=$${CHAOS_SECONDS:-0} tests/cluster/test_chaos
else
chaos:
	$(AM_V_at)$(NO_CMOCKA)
endif

.PHONY: chaos check-cluster check-execution check-includes check-unit fuzzers lint sim sim-mutations

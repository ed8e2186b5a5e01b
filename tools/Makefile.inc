# The command line, the benchmarks, and the developer's scripts.

bin_PROGRAMS = holdfast holdfast-bench
noinst_PROGRAMS = tools/compare/bench-floor tools/compare/bench-wan
if HAVE_NGHTTP2
noinst_PROGRAMS += tools/compare/bench-etcd
endif
if HAVE_FUSE
noinst_PROGRAMS += tools/compare/bench-volume
endif

EXTRA_DIST += \
	tools/README.md \
	tools/bench-compare \
	tools/bench-recovery \
	tools/check-execution \
	tools/check-includes \
	tools/check-links.mjs \
	tools/check-source-archive \
	tools/check-test-lists \
	tools/build-client \
	tools/builds.sh \
	tools/cache-directory \
	tools/configure-in \
	tools/container-cli \
	tools/containers.sh \
	tools/coverage.sh \
	tools/javascript \
	tools/dev \
	tools/fetch-libraft \
	tools/free-ports.sh \
	tools/lint \
	tools/release \
	tools/run-compose \
	tools/run-container \
	tools/run-example \
	tools/run-nodes \
	tools/run-tests \
	tools/screenshot-console.mjs \
	tools/system-packages \
	tools/test-records.sh \
	tools/test-results.sh \
	tools/tidy \
	tools/version \
	tools/compare/bench-compare \
	tools/compare/bench-recovery \
	tools/compare/large \
	tools/compare/lib \
	tools/compare/modes \
	tools/compare/pauses \
	tools/compare/regions \
	tools/compare/report \
	tools/compare/throttle.py \
	tools/compare/turns

libtools_a_SOURCES = \
	$(SETTINGS) \
	tools/agents/cli_agent.c \
	tools/agents/cli_agent_bulk.c \
	tools/agents/cli_agent_commands.h \
	tools/agents/cli_task_output.c tools/agents/cli_task_output.h \
	tools/agents/cli_task_steps.c \
	tools/backup/apart.c tools/backup/apart.h \
	tools/backup/cli_archive.c tools/backup/cli_archive.h \
	tools/backup/cli_archive_copy.c \
	tools/backup/cli_archive_full.c \
	tools/backup/cli_archive_gaps.c \
	tools/backup/cli_archive_prune.c \
	tools/backup/cli_backup_commands.h \
	tools/backup/cli_compact.c \
	tools/backup/cli_inspect.c \
	tools/backup/cli_lineage.c \
	tools/backup/cli_offline.c tools/backup/cli_offline.h \
	tools/backup/cli_offline_restore.c \
	tools/backup/cli_rejoin.c \
	tools/backup/cli_replace.c \
	tools/backup/cli_snapshot.c tools/backup/cli_snapshot.h \
	tools/backup/cli_snapshot_save.c \
	tools/backup/cli_snapshot_stream.c \
	tools/backup/data_owner.c tools/backup/data_owner.h \
	tools/backup/service_directory.c tools/backup/service_directory.h \
	tools/bench/bench_answer.c tools/bench/bench_answer.h \
	tools/bench/bench_chat.c tools/bench/bench_chat.h \
	tools/bench/bench_connection.c tools/bench/bench_connection.h \
	tools/bench/bench_failover.c tools/bench/bench_failover.h \
	tools/bench/bench_load.c tools/bench/bench_load.h \
	tools/bench/bench_options.c tools/bench/bench_options.h \
	tools/bench/bench_report.c tools/bench/bench_report.h \
	tools/bench/bench_request.c tools/bench/bench_request.h \
	tools/bench/bench_tasks.c tools/bench/bench_tasks.h \
	tools/bench/bench_ticker.c tools/bench/bench_ticker.h \
	tools/bench/bench_turns.c tools/bench/bench_turns.h \
	tools/bench/bench_work.c tools/bench/bench_work.h \
	tools/bench/histogram.c tools/bench/histogram.h \
	tools/check/check_proxy.c tools/check/check_proxy.h \
	tools/check/check_steps.c tools/check/check_steps.h \
	tools/check/cli_check.c tools/check/cli_check.h \
	tools/cli/cli_command.c tools/cli/cli_command.h \
	tools/cli/cli_completion.c tools/cli/cli_completion.h \
	tools/cli/cli_help.c \
	tools/cli/cli_options.c tools/cli/cli_options.h \
	tools/cli/cli_run.c tools/cli/cli_run.h \
	tools/cli/cli_save.c tools/cli/cli_save.h \
	tools/client/authorization.c tools/client/authorization.h \
	tools/client/cli_client.c tools/client/cli_client.h \
	tools/client/cli_download.c tools/client/cli_download.h \
	tools/client/cli_problem.c tools/client/cli_problem.h \
	tools/client/cli_progress.c tools/client/cli_progress.h \
	tools/client/cli_reply.c tools/client/cli_reply.h \
	tools/client/cli_retry.c tools/client/cli_retry.h \
	tools/client/cli_table.c tools/client/cli_table.h \
	tools/client/cli_text.c tools/client/cli_text.h \
	tools/client/endpoint.h \
	tools/client/environment.c tools/client/environment.h \
	tools/client/interruption.c tools/client/interruption.h \
	tools/client/node_socket.c tools/client/node_socket.h \
	tools/client/output_file.c tools/client/output_file.h \
	tools/commands/cli_access.c tools/commands/cli_access.h \
	tools/commands/cli_activity.c \
	tools/commands/cli_catalog.c tools/commands/cli_catalog.h \
	tools/commands/cli_follow.c tools/commands/cli_follow.h \
	tools/commands/cli_invite.c \
	tools/commands/cli_issuer.c \
	tools/commands/cli_item.c \
	tools/commands/cli_member.c \
	tools/commands/cli_namespace.c \
	tools/commands/cli_ping.c tools/commands/cli_ping.h \
	tools/commands/cli_resource.c tools/commands/cli_resource.h \
	tools/commands/cli_session.c \
	tools/commands/cli_status.c \
	tools/commands/cli_task.c \
	tools/commands/cli_tls.c \
	tools/commands/cli_token.c \
	tools/commands/cli_user.c \
	tools/commands/issuer_keys.c tools/commands/issuer_keys.h \
	tools/commands/issuer_name.c tools/commands/issuer_name.h \
	tools/tenant/cli_export.c \
	tools/tenant/cli_import.c \
	tools/tenant/cli_restore.c \
	tools/tenant/cli_tenant_commands.h \
	tools/tenant/export_check.c tools/tenant/export_check.h \
	tools/tenant/export_file.c tools/tenant/export_file.h \
	tools/tenant/export_lines.c tools/tenant/export_lines.h \
	tools/tenant/import_target.c tools/tenant/import_target.h \
	tools/tenant/importer.c tools/tenant/importer.h \
	tools/tenant/live_object.c tools/tenant/live_object.h \
	tools/tenant/name_set.c tools/tenant/name_set.h \
	tools/tenant/restore_erased.c tools/tenant/restore_erased.h \
	tools/tenant/restore_objects.c tools/tenant/restore_objects.h \
	tools/tenant/export_offline.c tools/tenant/export_offline.h \
	tools/tenant/restore_source.c tools/tenant/restore_source.h \
	tools/tenant/step_counts.c tools/tenant/step_counts.h \
	tools/tenant/user_set.h \
	tools/tenant/work_file.c tools/tenant/work_file.h

holdfast_SOURCES = tools/commands/holdfast.c
holdfast_LDADD = libtools.a libversion.a $(ROOMS)
holdfast_bench_SOURCES = tools/bench/holdfast-bench.c
holdfast_bench_LDADD = libtools.a libversion.a $(ROOMS)
tools_compare_bench_etcd_SOURCES = tools/compare/bench-etcd.c
tools_compare_bench_etcd_CFLAGS = $(AM_CFLAGS) $(NGHTTP2_CFLAGS)
tools_compare_bench_etcd_LDADD = libtools.a libbase.a $(NGHTTP2_LIBS) -lm
tools_compare_bench_floor_SOURCES = tools/compare/bench-floor.c
tools_compare_bench_floor_LDADD = libbase.a
tools_compare_bench_volume_SOURCES = tools/compare/bench-volume.c
tools_compare_bench_volume_CFLAGS = $(AM_CFLAGS) $(FUSE_CFLAGS)
tools_compare_bench_volume_LDADD = libbase.a $(FUSE_LIBS)
tools_compare_bench_wan_SOURCES = \
	tools/compare/wan/line.c tools/compare/wan/line.h \
	tools/compare/wan/main.c \
	tools/compare/wan/proxy.c tools/compare/wan/proxy.h \
	tools/compare/wan/router.c tools/compare/wan/router.h
tools_compare_bench_wan_LDADD = libbase.a

# --- tests ------------------------------------------------------------------------------------------

unit_tests += \
	tests/unit/tools/backup/test_cli_archive \
	tests/unit/tools/backup/test_cli_inspect \
	tests/unit/tools/backup/test_cli_prepare \
	tests/unit/tools/backup/test_cli_repeat \
	tests/unit/tools/backup/test_data_owner \
	tests/unit/tools/backup/test_service_directory \
	tests/unit/tools/bench/test_bench_connection \
	tests/unit/tools/bench/test_bench_load \
	tests/unit/tools/bench/test_bench_turns \
	tests/unit/tools/bench/test_bench_work \
	tests/unit/tools/bench/test_histogram \
	tests/unit/tools/cli/test_cli \
	tests/unit/tools/cli/test_cli_completion \
	tests/unit/tools/cli/test_cli_run \
	tests/unit/tools/client/test_cli_download \
	tests/unit/tools/client/test_cli_table \
	tests/unit/tools/client/test_cli_text \
	tests/unit/tools/client/test_interruption \
	tests/unit/tools/client/test_output_file \
	tests/unit/tools/commands/test_cli_agent \
	tests/unit/tools/commands/test_cli_follow \
	tests/unit/tools/commands/test_cli_issuer \
	tests/unit/tools/commands/test_cli_members \
	tests/unit/tools/commands/test_cli_status \
	tests/unit/tools/commands/test_cli_tls \
	tests/unit/tools/commands/test_cli_token \
	tests/unit/tools/tenant/test_cli_export \
	tests/unit/tools/tenant/test_export_file \
	tests/unit/tools/tenant/test_name_set
unit_scripts += \
	tests/unit/tools/test_check_execution \
	tests/unit/tools/test_check_includes \
	tests/unit/tools/test_check_links \
	tests/unit/tools/test_check_test_lists \
	tests/unit/tools/test_choose_ports \
	tests/unit/tools/test_ci \
	tests/unit/tools/test_dev \
	tests/unit/tools/test_fetch_libraft \
	tests/unit/tools/test_system_packages \
	tests/unit/tools/test_man_page \
	tests/unit/tools/test_mutations \
	tests/unit/tools/test_released_build \
	tests/unit/tools/test_resume \
	tests/unit/tools/test_version
# The part "lint", which installs what they need.
lint_tests = tests/unit/tools/test_tidy
EXTRA_DIST += $(lint_tests)

# Tests of time limits.
STOPPED_CLOCK = $(AM_LDFLAGS) -Wl,--wrap=clock_ms,--wrap=clock_sleep_ms,--wrap=exchange_run
STOPPED_CLOCK_FILES = tests/lib/tools/stopped_clock.c tests/lib/tools/stopped_clock.h
tests_unit_tools_cli_test_cli_run_SOURCES = \
	tests/unit/tools/cli/test_cli_run.c $(STOPPED_CLOCK_FILES)
tests_unit_tools_cli_test_cli_run_LDFLAGS = $(STOPPED_CLOCK)
tests_unit_tools_client_test_cli_download_SOURCES = \
	tests/unit/tools/client/test_cli_download.c $(STOPPED_CLOCK_FILES)
tests_unit_tools_client_test_cli_download_LDFLAGS = $(STOPPED_CLOCK)
tests_unit_tools_commands_test_cli_follow_SOURCES = \
	tests/unit/tools/commands/test_cli_follow.c $(STOPPED_CLOCK_FILES)
tests_unit_tools_commands_test_cli_follow_LDFLAGS = $(STOPPED_CLOCK)
tests_unit_tools_commands_test_cli_members_SOURCES = \
	tests/unit/tools/commands/test_cli_members.c $(STOPPED_CLOCK_FILES)
tests_unit_tools_commands_test_cli_members_LDFLAGS = $(STOPPED_CLOCK)
tests_unit_tools_commands_test_cli_status_SOURCES = \
	tests/unit/tools/commands/test_cli_status.c $(STOPPED_CLOCK_FILES)
tests_unit_tools_commands_test_cli_status_LDFLAGS = $(STOPPED_CLOCK)
tests_unit_tools_backup_test_cli_repeat_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=fsync
tests_unit_tools_backup_test_cli_prepare_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=fsync,--wrap=mdb_txn_commit

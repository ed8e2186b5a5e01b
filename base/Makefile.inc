# What all other folders use.

EXTRA_DIST += base/README.md

libbase_a_SOURCES = \
	base/core/backoff.c base/core/backoff.h \
	base/core/budget.c base/core/budget.h \
	base/core/buffer.c base/core/buffer.h \
	base/core/check.c base/core/check.h \
	base/core/error.c base/core/error.h \
	base/core/heap.c base/core/heap.h \
	base/core/incident.c base/core/incident.h \
	base/core/limits.h \
	base/core/memory.c base/core/memory.h \
	base/core/mutation.c base/core/mutation.h \
	base/core/pace.c base/core/pace.h \
	base/core/queue.h \
	base/core/shortage.c base/core/shortage.h \
	base/core/slice.h \
	base/core/version.c base/core/version.h \
	base/core/wire.c base/core/wire.h \
	base/net/acceptor.c base/net/acceptor.h \
	base/net/address.c base/net/address.h \
	base/net/authority.c base/net/authority.h \
	base/net/authority_file.c base/net/authority_file.h \
	base/net/ca_store.c base/net/ca_store.h \
	base/net/certificate.c base/net/certificate.h \
	base/net/exchange.c base/net/exchange.h \
	base/net/invitation.c base/net/invitation.h \
	base/net/lookup.c base/net/lookup.h \
	base/net/node_token.c base/net/node_token.h \
	base/net/pem.c base/net/pem.h \
	base/net/tls.c base/net/tls.h \
	base/os/backtrace.c base/os/backtrace.h \
	base/os/clock.c base/os/clock.h \
	base/os/cron.c base/os/cron.h \
	base/os/file_tree.c base/os/file_tree.h \
	base/os/files.c base/os/files.h \
	base/os/foreground.c base/os/foreground.h \
	base/os/interposed.c base/os/interposed.h \
	base/os/job_warning.c base/os/job_warning.h \
	base/os/log.c base/os/log.h \
	base/os/log_ecs.c base/os/log_ecs.h \
	base/os/log_fields.c base/os/log_fields.h \
	base/os/mailbox.c base/os/mailbox.h \
	base/os/mapped_page.c base/os/mapped_page.h \
	base/os/mounts.c base/os/mounts.h \
	base/os/saved_text.c base/os/saved_text.h \
	base/os/thread.c base/os/thread.h \
	base/os/usage.c base/os/usage.h \
	base/os/wakeup.c base/os/wakeup.h \
	base/os/watchdog.c base/os/watchdog.h \
	base/os/zone.c base/os/zone.h \
	base/text/base64.c base/text/base64.h \
	base/text/calendar.c base/text/calendar.h \
	base/text/cron/cron_expression.c base/text/cron/cron_expression.h \
	base/text/cron/cron_field.c \
	base/text/cron/cron_interval.c \
	base/text/cron/cron_parser.h \
	base/text/decimal.c base/text/decimal.h \
	base/text/escape.c base/text/escape.h \
	base/text/flags.c base/text/flags.h \
	base/text/grammar.c base/text/grammar.h \
	base/text/hex.c base/text/hex.h \
	base/text/percent.c base/text/percent.h \
	base/text/quantity.c base/text/quantity.h \
	base/text/shell.c base/text/shell.h \
	base/text/suggestion.c base/text/suggestion.h \
	base/text/timestamp.c base/text/timestamp.h \
	base/text/utf8.c base/text/utf8.h \
	base/text/uuid.c base/text/uuid.h \
	base/text/word_list.c base/text/word_list.h \
	base/text/zone_index.c base/text/zone_index.h \
	base/text/zone_rule.c base/text/zone_rule.h

# --- tests ------------------------------------------------------------------------------------------

unit_tests += \
	tests/unit/base/core/test_base \
	tests/unit/base/core/test_budget \
	tests/unit/base/core/test_memory \
	tests/unit/base/net/test_acceptor \
	tests/unit/base/net/test_address \
	tests/unit/base/net/test_authority_file \
	tests/unit/base/net/test_exchange \
	tests/unit/base/net/test_foreign_keys \
	tests/unit/base/net/test_invitation \
	tests/unit/base/net/test_lookup \
	tests/unit/base/net/test_pem \
	tests/unit/base/net/test_tls \
	tests/unit/base/os/test_cron \
	tests/unit/base/os/test_files_replace \
	tests/unit/base/os/test_background \
	tests/unit/base/os/test_foreground \
	tests/unit/base/os/test_log_calls \
	tests/unit/base/os/test_log_ecs \
	tests/unit/base/os/test_saved_text \
	tests/unit/base/os/test_usage \
	tests/unit/base/os/test_zone \
	tests/unit/base/text/test_base64 \
	tests/unit/base/text/test_decimal \
	tests/unit/base/text/test_grammar \
	tests/unit/base/text/test_quantity \
	tests/unit/base/text/test_suggestion \
	tests/unit/base/text/test_timestamp

tests_unit_base_net_test_acceptor_SOURCES = tests/unit/base/net/test_acceptor.c $(CLIENT)
tests_unit_base_os_test_cron_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=zone_offset
tests_unit_base_os_test_files_replace_LDFLAGS = $(FAULTS) -Wl,--wrap=access
tests_unit_base_os_test_zone_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=zone_open

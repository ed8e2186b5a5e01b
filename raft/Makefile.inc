# Replication.

EXTRA_DIST += raft/README.md raft/repair/README.md

libraftroom_a_SOURCES = \
	raft/agreement/agreement.c raft/agreement/agreement.h \
	raft/agreement/agreement_execution.c \
	raft/agreement/agreement_leading.c \
	raft/agreement/agreement_members.c \
	raft/agreement/agreement_peers.c \
	raft/agreement/agreement_private.h \
	raft/agreement/agreement_protocols.c \
	raft/agreement/agreement_reads.c \
	raft/agreement/agreement_repair.c \
	raft/agreement/agreement_status.c \
	raft/agreement/agreement_time.c \
	raft/agreement/agreement_watch.c \
	raft/agreement/batch.c raft/agreement/batch.h \
	raft/agreement/change_requests.c raft/agreement/change_requests.h \
	raft/agreement/changes.c raft/agreement/changes.h \
	raft/agreement/changes_features.c \
	raft/agreement/changes_joining.c \
	raft/agreement/changes_private.h \
	raft/agreement/changes_steps.c \
	raft/agreement/changes_temporary.c \
	raft/log/disk.c raft/log/disk.h \
	raft/log/ignored_errors.c raft/log/ignored_errors.h \
	raft/log/kernel_aio.c raft/log/kernel_aio.h \
	raft/log/listing.c \
	raft/log/loaded.c raft/log/loaded.h \
	raft/log/log_batch.c raft/log/log_batch.h \
	raft/log/log_end.c raft/log/log_end.h \
	raft/log/log_submitter.c raft/log/log_submitter.h \
	raft/log/note_file.c raft/log/note_file.h \
	raft/log/nowhere.c raft/log/nowhere.h \
	raft/log/pointers.c raft/log/pointers.h \
	raft/log/preallocation.c raft/log/preallocation.h \
	raft/log/promise.c raft/log/promise.h \
	raft/log/reached.c raft/log/reached.h \
	raft/log/segments.c raft/log/segments.h \
	raft/log/temporary_file.c raft/log/temporary_file.h \
	raft/members/bootstrap.c raft/members/bootstrap.h \
	raft/members/forming.c raft/members/forming.h \
	raft/members/joining.c raft/members/joining.h \
	raft/members/lag.c raft/members/lag.h \
	raft/members/leader_zones.c raft/members/leader_zones.h \
	raft/members/level_age.c raft/members/level_age.h \
	raft/members/members.c raft/members/members.h \
	raft/members/membership.c raft/members/membership.h \
	raft/members/membership_judge.c \
	raft/members/membership_replace.c \
	raft/members/membership_restart.c \
	raft/members/membership_table.c \
	raft/members/membership_temporary.c \
	raft/members/ready_probe.c raft/members/ready_probe.h \
	raft/members/warnings.c raft/members/warnings.h \
	raft/members/writers.c raft/members/writers.h \
	raft/model/draft_table.c raft/model/draft_table.h \
	raft/model/data_directory.c raft/model/data_directory.h \
	raft/model/frame.c raft/model/frame.h \
	raft/model/identity.c raft/model/identity.h \
	raft/model/identity_json.c raft/model/identity_json.h \
	raft/model/identity_marks.c \
	raft/model/identity_private.h \
	raft/model/initial_cluster.c raft/model/initial_cluster.h \
	raft/model/member_name.c raft/model/member_name.h \
	raft/model/replacement.c raft/model/replacement.h \
	raft/model/requests.h \
	raft/model/status.h \
	raft/net/arrivals.c raft/net/arrivals.h \
	raft/net/channel.c raft/net/channel.h \
	raft/net/dial.c raft/net/dial.h \
	raft/net/known_places.c raft/net/known_places.h \
	raft/net/peer.c raft/net/peer.h \
	raft/net/peer_copies.c raft/net/peer_guests.c \
	raft/net/peer_keys.c raft/net/peer_keys.h \
	raft/net/peer_private.h \
	raft/node/disk_room.c raft/node/disk_room.h \
	raft/node/inbox.c raft/node/inbox.h \
	raft/node/level_file.c raft/node/level_file.h \
	raft/node/node.c raft/node/node.h \
	raft/node/node_agreement.c \
	raft/node/node_archive.c \
	raft/node/node_damage.c \
	raft/node/node_identity.c \
	raft/node/node_joining.c \
	raft/node/node_leftovers.c \
	raft/node/node_log.c \
	raft/node/node_messages.c \
	raft/node/node_peers.c \
	raft/node/node_private.h \
	raft/node/node_state.c \
	raft/node/node_storage.c raft/node/node_storage.h \
	raft/node/node_surveys.c \
	raft/node/presence.c raft/node/presence.h \
	raft/node/terms_file.c raft/node/terms_file.h \
	raft/node/watcher.c raft/node/watcher.h \
	raft/protocols/backlog.c raft/protocols/backlog.h \
	raft/protocols/cluster_time.c raft/protocols/cluster_time.h \
	raft/protocols/comparison.c raft/protocols/comparison.h \
	raft/protocols/donors.c raft/protocols/donors.h \
	raft/protocols/drafts.c raft/protocols/drafts.h \
	raft/protocols/due_schedules.c raft/protocols/due_schedules.h \
	raft/protocols/handover.c raft/protocols/handover.h \
	raft/protocols/journal_need.c raft/protocols/journal_need.h \
	raft/protocols/lease_table.c raft/protocols/lease_table.h \
	raft/protocols/maintenance_pace.c raft/protocols/maintenance_pace.h \
	raft/protocols/proposer.c raft/protocols/proposer.h \
	raft/protocols/read_index.c raft/protocols/read_index.h \
	raft/protocols/renewals.c raft/protocols/renewals.h \
	raft/protocols/roster.c raft/protocols/roster.h \
	raft/protocols/round_trip.c raft/protocols/round_trip.h \
	raft/protocols/state_check.c raft/protocols/state_check.h \
	raft/protocols/succession.c raft/protocols/succession.h \
	raft/protocols/surveys.c raft/protocols/surveys.h \
	raft/protocols/timekeeper.c raft/protocols/timekeeper.h \
	raft/recovery/donor_link.c raft/recovery/donor_link.h \
	raft/recovery/image_choice.c raft/recovery/image_choice.h \
	raft/recovery/offline.c raft/recovery/offline.h \
	raft/recovery/offline_logs.c raft/recovery/offline_logs.h \
	raft/recovery/offline_members.c raft/recovery/offline_members.h \
	raft/recovery/offline_private.h \
	raft/recovery/offline_repeat.c \
	raft/recovery/offline_restore.c \
	raft/recovery/offline_survey.c \
	raft/recovery/received.c raft/recovery/received.h \
	raft/recovery/state_copy.c raft/recovery/state_copy.h \
	raft/recovery/state_receiver.c raft/recovery/state_receiver.h \
	raft/recovery/state_sender.c raft/recovery/state_sender.h \
	raft/recovery/state_sender_archive.c raft/recovery/state_sender_private.h \
	raft/recovery/state_transfer.c raft/recovery/state_transfer.h \
	raft/recovery/step_receiver.c raft/recovery/step_receiver.h \
	raft/repair/condition.c raft/repair/condition.h \
	raft/repair/doubt.c raft/repair/doubt.h \
	raft/repair/fork.c raft/repair/fork.h \
	raft/repair/known_peers.c raft/repair/known_peers.h \
	raft/repair/old_data.c raft/repair/old_data.h \
	raft/repair/plan.c raft/repair/plan.h \
	raft/repair/postponed.c raft/repair/postponed.h \
	raft/repair/repair.c raft/repair/repair.h \
	raft/repair/set_aside.c raft/repair/set_aside.h \
	raft/seam/allocator.c raft/seam/allocator.h \
	raft/seam/log_age.c raft/seam/log_age.h \
	raft/seam/messages.c raft/seam/messages.h \
	raft/seam/seam.c raft/seam/seam.h \
	raft/seam/seam_history.c \
	raft/seam/seam_io.c \
	raft/seam/seam_liveness.c \
	raft/seam/seam_members.c \
	raft/seam/seam_private.h \
	raft/seam/seam_progress.c \
	raft/seam/seam_receive.c \
	raft/seam/seam_replication.c \
	raft/seam/seam_send.c \
	raft/seam/seed.c raft/seam/seed.h \
	raft/seam/terms.c raft/seam/terms.h \
	raft/seam/transport.c raft/seam/transport.h \
	raft/seam/window.c raft/seam/window.h

# --- tests ------------------------------------------------------------------------------------------

unit_tests += \
	tests/unit/raft/agreement/test_batch \
	tests/unit/raft/agreement/test_renewals \
	tests/unit/raft/log/test_disk \
	tests/unit/raft/log/test_disk_errors \
	tests/unit/raft/log/test_file_systems \
	tests/unit/raft/log/test_log_end \
	tests/unit/raft/log/test_log_submitter \
	tests/unit/raft/log/test_pointers \
	tests/unit/raft/log/test_promise \
	tests/unit/raft/log/test_segments \
	tests/unit/raft/log/test_synchronous \
	tests/unit/raft/members/test_bootstrap \
	tests/unit/raft/members/test_joining \
	tests/unit/raft/members/test_lag \
	tests/unit/raft/members/test_leader_zones \
	tests/unit/raft/members/test_level_age \
	tests/unit/raft/members/test_membership \
	tests/unit/raft/members/test_warnings \
	tests/unit/raft/members/test_writers \
	tests/unit/raft/model/test_frame \
	tests/unit/raft/model/test_identity \
	tests/unit/raft/model/test_initial_cluster \
	tests/unit/raft/net/test_dial \
	tests/unit/raft/net/test_known_places \
	tests/unit/raft/net/test_peer \
	tests/unit/raft/net/test_peer_keys \
	tests/unit/raft/net/test_reach \
	tests/unit/raft/node/test_disk_room \
	tests/unit/raft/node/test_inbox \
	tests/unit/raft/node/test_invited_node \
	tests/unit/raft/node/test_node \
	tests/unit/raft/node/test_removal \
	tests/unit/raft/node/test_watcher \
	tests/unit/raft/protocols/test_cluster_time \
	tests/unit/raft/protocols/test_comparison \
	tests/unit/raft/protocols/test_drafts \
	tests/unit/raft/protocols/test_journal_need \
	tests/unit/raft/protocols/test_lease_table \
	tests/unit/raft/protocols/test_leases \
	tests/unit/raft/protocols/test_maintenance_pace \
	tests/unit/raft/protocols/test_read_index \
	tests/unit/raft/protocols/test_round_trip \
	tests/unit/raft/protocols/test_surveys \
	tests/unit/raft/recovery/test_backup_transfer \
	tests/unit/raft/recovery/test_journal_catch_up \
	tests/unit/raft/recovery/test_offline \
	tests/unit/raft/recovery/test_offline_faults \
	tests/unit/raft/recovery/test_received \
	tests/unit/raft/recovery/test_state_transfer \
	tests/unit/raft/repair/test_fork \
	tests/unit/raft/repair/test_repair_start \
	tests/unit/raft/seam/test_messages \
	tests/unit/raft/seam/test_terms \
	tests/unit/raft/seam/test_transport \
	tests/unit/raft/seam/test_window

tests_unit_raft_log_test_synchronous_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=open
tests_unit_raft_log_test_disk_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=clock_sleep_ms
tests_unit_raft_log_test_pointers_LDFLAGS = $(FAULTS)
tests_unit_raft_log_test_promise_LDFLAGS = $(FAULTS)
tests_unit_raft_log_test_segments_LDFLAGS = $(FAULTS)
tests_unit_raft_node_test_watcher_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=node_status,--wrap=node_submit,--wrap=node_change,--wrap=known_places_save \
	-Wl,--wrap=members_read,--wrap=members_say,--wrap=members_is_drained,--wrap=store_statistics
tests_unit_raft_repair_test_repair_start_LDFLAGS = $(FAULTS) -Wl,--wrap=files_space,--wrap=futimens
tests_unit_raft_model_test_identity_LDFLAGS = $(FAULTS) -Wl,--wrap=setmntent
tests_unit_raft_recovery_test_offline_faults_LDFLAGS = $(FAULTS)

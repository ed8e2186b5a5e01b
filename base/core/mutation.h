/* Planted bugs, which show that the simulator notices mistakes (docs/internals/testing-faults.md).
 *
 * Each is a statement of its own, `if (MUTATION(name)) { ... }`, next to the rule that it breaks:
 * without it, the rule reads as if no bug had ever been planted there.
 *
 * In ordinary builds MUTATION() is the constant false, and the compiler removes the statement. A
 * build configured with --enable-mutations is for tests only; there one bug is selected before any
 * thread starts. */
#ifndef HOLDFAST_BASE_MUTATION_H
#define HOLDFAST_BASE_MUTATION_H

#include <stdbool.h>
#include <stdio.h>

#define MUTATION_LIST(X)                                                                           \
    X(none)                                                                                        \
    X(announced_without_end)                                                                       \
    X(arriving_bytes_ignored)                                                                      \
    X(batch_never_full)                                                                            \
    X(bundle_of_other_term_taken)                                                                  \
    X(bundle_taken_twice)                                                                          \
    X(bundles_kept_over_terms)                                                                     \
    X(condition_ignored)                                                                           \
    X(conflict_searched_one_by_one)                                                                \
    X(donor_stops_at_once)                                                                         \
    X(donors_take_turns_together)                                                                  \
    X(earlier_of_two_followed)                                                                     \
    X(entries_sent_again)                                                                          \
    X(erasure_spares_session_tasks)                                                                \
    X(event_ids_forgotten)                                                                         \
    X(expires_early)                                                                               \
    X(expires_late)                                                                                \
    X(expiry_before_log)                                                                           \
    X(far_proposals_not_pipelined)                                                                 \
    X(fastest_clock_followed)                                                                      \
    X(follower_never_full)                                                                         \
    X(forked_witness_believed)                                                                     \
    X(handover_without_waiting)                                                                    \
    X(held_time_slews)                                                                             \
    X(item_needs_no_session)                                                                       \
    X(item_user_ignored)                                                                           \
    X(items_keep_former_user)                                                                      \
    X(items_outlive_session)                                                                       \
    X(jump_read_at_tick)                                                                           \
    X(keys_forgotten)                                                                              \
    X(lane_overfilled)                                                                             \
    X(leader_never_waits)                                                                          \
    X(leases_begin_in_the_past)                                                                    \
    X(leases_not_renewed)                                                                          \
    X(level_not_checked)                                                                           \
    X(level_of_one_for_all)                                                                        \
    X(memory_not_read)                                                                             \
    X(memtable_kept)                                                                               \
    X(never_settled)                                                                               \
    X(not_sent_again)                                                                              \
    X(numbers_used_again)                                                                          \
    X(one_copy_refused_is_all)                                                                     \
    X(peer_queue_never_full)                                                                       \
    X(proposer_never_full)                                                                         \
    X(read_round_never_given_up)                                                                   \
    X(ready_below_base)                                                                            \
    X(record_depends_on_node)                                                                      \
    X(refused_held_list_kept)                                                                      \
    X(replace_mixes_users)                                                                         \
    X(restart_ends_hold)                                                                           \
    X(restore_consent_reused)                                                                      \
    X(revision_not_taken)                                                                          \
    X(rewind_leaves_one)                                                                           \
    X(rule10_earlier_table)                                                                        \
    X(rule10_not_matched)                                                                          \
    X(rule10_sole_voter_keeps_term)                                                                \
    X(rule10_standby_never_votes)                                                                  \
    X(rule11_index_too_high)                                                                       \
    X(rule12_voter_deposes_successor)                                                              \
    X(rule16_barrier_not_awaited)                                                                  \
    X(rule16_majority_not_asked)                                                                   \
    X(rule16_other_terms_counted)                                                                  \
    X(rule17_pointer_without_state)                                                                \
    X(rule24_any_candidate_safe)                                                                   \
    X(rule24_doubt_ends_early)                                                                     \
    X(rule24_refilled_log_votes)                                                                   \
    X(rule24_repairing_voter_counted)                                                              \
    X(rule25_contradiction_accepted)                                                               \
    X(rule25_old_terms_forgotten)                                                                  \
    X(rule25_term_reaches_into_next)                                                               \
    X(rule25_uncommitted_entries_judged)                                                           \
    X(rule26_no_term_skipped)                                                                      \
    X(rule26_raised_term_stays)                                                                    \
    X(rule3_index_of_commit)                                                                       \
    X(rule4_lost_log_accepted)                                                                     \
    X(rule4_stored_beyond_commit)                                                                  \
    X(rule5_failed_write_goes_on)                                                                  \
    X(rule6_pointer_before_state)                                                                  \
    X(rule7_log_never_cut)                                                                         \
    X(rule8_install_while_taking)                                                                  \
    X(rule8_wrong_hint)                                                                            \
    X(rule9_commit_goes_back)                                                                      \
    X(session_inherits_items)                                                                      \
    X(session_user_ignored)                                                                        \
    X(set_aside_deleted_early)                                                                     \
    X(settled_too_early)                                                                           \
    X(slow_disk_leads_on)                                                                          \
    X(stamp_during_jump)                                                                           \
    X(state_depends_on_node)                                                                       \
    X(step_by_own_clock)                                                                           \
    X(step_unbounded)                                                                              \
    X(task_epoch_ignored)                                                                          \
    X(task_epoch_stays)                                                                            \
    X(task_user_ignored)                                                                           \
    X(term_discarded)                                                                              \
    X(time_goes_back)                                                                              \
    X(timeouts_ignore_distance)                                                                    \
    X(told_before_stored)                                                                          \
    X(uncertain_called_refused)                                                                    \
    X(uncommitted_unlimited)                                                                       \
    X(unexecuted_called_executed)                                                                  \
    X(unexecuted_called_refused)                                                                   \
    X(unsent_kept)                                                                                 \
    X(vote_not_stored)                                                                             \
    X(votes_for_all)                                                                               \
    X(waiting_disk_blocks_writes)                                                                  \
    X(window_of_8_entries)                                                                         \
    X(write_below_base)

enum mutation {
#define MUTATION_ENUM(name) MUTATION_##name,
    MUTATION_LIST(MUTATION_ENUM)
#undef MUTATION_ENUM
};

#ifdef HOLDFAST_MUTATIONS
extern enum mutation mutation_selected;
#define MUTATION(name) (mutation_selected == MUTATION_##name)
#else
#define MUTATION(name) false
#endif

/* False if there is no bug called @name, or none at all in this build. */
bool mutation_select(const char *name);

/* Write the names, one per line; nothing in an ordinary build. */
void mutation_list(FILE *file);

#endif

#include "tests/sim/mutants.h"

#include <algorithm>
#include <array>
#include <cstdio>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/seed.h"
#include "tests/sim/workers.h"

namespace starling::sim {
namespace {

constexpr auto all = std::to_array<Mutant>({
    // crdt, the gate, entries
    Mutant{"lww_drop", "a register keeps only the latest of concurrent values", "", 50},
    Mutant{"oblivious_counter", "a reset forgets how much it has taken away", "", 50},
    Mutant{"blind_reset", "a reset takes away more than its node had seen", "", 50},
    Mutant{"entry_single_dot", "all operations of an entry share its first dot", "", 50},
    Mutant{"reuse_dots", "a restarted node writes under the origin of the process before", "", 50},
    Mutant{"no_nonce", "an origin has no random part", "restored_backup", 0},
    Mutant{"no_causal", "an entry is applied before its dependencies", "", 50},
    Mutant{"gate_trusts_run", "only the first entry of a run waits for its dependencies", "", 50},
    Mutant{"deps_behind", "an entry depends on the synced entries only, not on all applied ones",
           "", 50},
    Mutant{"deps_ahead", "an entry depends on entries that its node has not applied yet", "", 50},
    Mutant{"remove_ignored", "a remove of a peer has no effect", "removed_stays_removed", 0},
    Mutant{"clock_unclamped", "a node follows any clock that is ahead", "clock_not_adopted", 0},
    Mutant{"clock_stands", "a write does not advance the clock of its node", "", 50,
           "R6.2 timestamps grow"},
    // where clients go
    Mutant{"fit_at_start", "a restarted node is fit before it has tried the members",
           "restarted_master_lags", 0},
    Mutant{"lag_is_fit", "a node is fit although it lacks writes", "restarted_master_lags", 0},
    Mutant{"master_fails_back", "the first name among the fit nodes is the master",
           "restarted_master_lags", 0},
    Mutant{"votes_ignored", "a node keeps its master, whichever one the members name",
           "two_masters_meet", 0},
    Mutant{"full_disk_is_fit", "a node with a full disk is fit", "disk_of_master_fills", 0},
    Mutant{"expired_certificate_is_fit", "a node whose certificate has expired is fit",
           "certificate_of_master_expires", 0},
    Mutant{"hung_disk_is_fit", "a node whose sync never ends is fit", "disk_of_master_hangs", 0},
    Mutant{"pause_unnoticed", "a node that has stood still trusts what it knew before",
           "master_stands_still", 0},
    Mutant{"fit_without_leader", "a node that hears no leader of strong keys is fit",
           "member_hears_no_leader", 0},
    Mutant{"redirect_overtakes_writes", "a split sends clients to a member that lacks the plan",
           "redirection_waits_for_target", 0},
    Mutant{"new_half_serves_at_once", "the new half serves before it has the earlier writes",
           "new_half_holds_requests", 0},
    Mutant{"plan_is_not_told", "other shards route by the claim from before the plan",
           "other_shard_knows_halves", 0},
    // key eviction
    Mutant{"every_member_evicts", "every member evicts the whole excess", "bound_is_halved", 0},
    Mutant{"uses_not_reported", "a member does not tell which keys it reads",
           "key_is_hot_elsewhere", 0},
    Mutant{"evicts_keys_without_ttl", "a volatile policy evicts any key", "only_keys_with_ttl_go",
           0},
    Mutant{"evicts_by_delete", "the evictor deletes a key that another member writes",
           "eviction_meets_writes", 0},
    Mutant{"eviction_awaits_nobody", "expiry deletes an evicted key before the members know of it",
           "eviction_meets_writes", 0},
    Mutant{"eviction_ignores_stopped", "expiry deletes an evicted key while a member restarts",
           "eviction_passes_restart", 0},
    Mutant{"set_loses_to_eviction", "a SET that clears a TTL is evicted under a volatile policy",
           "set_meets_eviction", 0},
    Mutant{"refilled_key_evicted", "an eviction takes a key that was deleted and set without a TTL",
           "refill_meets_eviction", 0},
    Mutant{"persist_not_renewed", "a concurrent pop exposes a new element to an old eviction",
           "pop_removes_persist", 0},
    Mutant{"removed_ttl_forgotten", "a node forgets a deleted TTL before the members know of that",
           "refill_meets_eviction", 0},
    Mutant{"hidden_keys_end_all_waits", "expiry stops waiting for a member after many evictions",
           "cache_is_renewed_beyond_a_cut", 0},
    Mutant{"value_outlives_eviction", "a late write brings an evicted key back without its TTL",
           "append_meets_eviction", 0},
    Mutant{"expired_keys_have_size", "expired keys count for the bound until they are deleted",
           "keys_expire_while_member_is_down", 0},
    Mutant{"large_delete_is_average", "the delete of a large key counts as one of average size",
           "large_key_comes_and_goes", 0},
    Mutant{"ttl_written_again", "a write that keeps the TTL deletes it and writes it again",
           "root_is_set_beside_persist", 0},
    // the change feed
    Mutant{"feed_delivers_ops", "the feed tells the value of an op, not that of its key",
           "loser_arrives_last", 0},
    Mutant{"feed_jumps_to_v", "a full page returns V as its position", "pages_of_two_nodes", 0},
    Mutant{"feed_ignores_transfer", "the feed skips the changes that a state transfer has brought",
           "reader_meets_state_transfer", 0},
    Mutant{"feed_one_vector", "a cursor forgets the V at which its values were read",
           "reader_saw_lost_write", 0},
    Mutant{"feed_waits_for_lost_process", "a cursor waits for writes that no member has",
           "reader_saw_lost_process", 0},
    Mutant{"mirror_follows_owner_only", "a mirror ignores the feed of its copy",
           "upload_arrives_late", 0},
    // sorted sets, deadlines, flushing
    Mutant{"raise_is_plain", "of concurrent ZADD GT the later score is read, not the greater one",
           "ZADD GT ‖ ZADD GT, LT ‖ LT", 0},
    Mutant{"score_kept", "the score index keeps a removed member", "removed_from_the_index", 0},
    Mutant{"list_line_torn", "pushes of one node in a row do not stay together",
           "LPUSH, RPUSH, LINSERT ‖ the same", 0},
    Mutant{"popped_kept", "the position index keeps a removed element", "pop_beside_index", 0},
    Mutant{"bitmap_latest_chunk", "of concurrent chunks of a bitmap only the latest is read",
           "SETBIT ‖ SETBIT", 0},
    Mutant{"bitmap_latest_root", "a bitmap has the size that its latest writer saw",
           "SETBIT ‖ SETBIT", 0},
    Mutant{"bitmap_one_cell", "setting a bit repeats the counts of cleared bits",
           "SETBIT ‖ DEL, expiry", 0},
    Mutant{"bitmap_rest_wins", "the rest of a replaced bitmap hides the new string",
           "SETBIT ‖ write of the whole string", 0},
    Mutant{"json_container_shared", "concurrent objects at one path share their members",
           "JSON.SET ‖ JSON.SET at one path", 0},
    Mutant{"json_first_sibling_read", "a document shows any of the concurrent values of a member",
           "JSON.SET ‖ JSON.SET at one path", 0},
    Mutant{"json_sum_shared", "all nodes keep the increments of a number in one cell",
           "JSON.NUMINCRBY ‖ JSON.NUMINCRBY", 0},
    Mutant{"json_sums_of_old_number", "an increment adds to the number that replaced its own",
           "JSON.NUMINCRBY ‖ JSON.SET, JSON.NUMMULTBY, JSON.DEL of the number", 0},
    Mutant{"json_position_shared", "concurrent inserts into an array take the same position",
           "JSON.ARRAPPEND, JSON.ARRINSERT ‖ the same", 0},
    Mutant{"json_subtree_stays", "a delete leaves the containers below the deleted one",
           "orphans_of_subtree", 0},
    Mutant{"json_orphans_stay", "an edit inside a deleted value stays stored", "orphans_of_flush",
           0},
    Mutant{"json_conflict_silent", "a lost value of a document is not in the journal",
           "lost_subtree_is_noted", 0},
    Mutant{"hll_own_only", "PFADD drops the elements that other nodes have counted",
           "PFADD, PFMERGE ‖ the same", 0},
    Mutant{"estimate_survives_kill", "PFCOUNT repeats its result after a delete took registers",
           "pfcount_after_delete", 0},
    Mutant{"first_deadline", "of concurrent deadlines the earliest holds", "EXPIRE ‖ EXPIRE", 0},
    Mutant{"deadline_ends_later_value", "a deadline ends a value that was written after it",
           "written_after_deadline", 0},
    Mutant{"cursors_not_rewound", "expiry does not look again at rows when a clock jumps ahead",
           "clock_joins_another", 0},
    Mutant{"usual_clocks_not_told", "a node tells only the clocks that differ from its wall clock",
           "two_wall_clocks", 0},
    Mutant{"deadline_of_any_clock", "a deadline is taken for a time on the reader's own clock", "",
           200},
    Mutant{"deadlines_follow_wall_clock", "a key expires when somebody sets the wall clock", "",
           200, "TTL a key lives as long"},
    Mutant{"stamps_by_own_clock", "a node stamps entries by its own clock, however wrong",
           "one_clock_ahead", 0},
    Mutant{"clock_counts_twice", "the clock of a peer with two links outvotes this node",
           "wrong_clock_on_two_links", 0},
    Mutant{"slow_clock_not_passed_on",
           "a node takes the slow clock of an ended process for the wall clock",
           "slow_clock_before_join", 0},
    Mutant{"slow_clock_of_two", "the earlier of two wall clocks never counts as slow",
           "slow_clock_corrected", 0},
    Mutant{"fast_boot_is_remembered", "a remembered offset follows a wall clock that is set back",
           "fast_boot", 0},
    Mutant{"slow_only_since_start", "earlier processes of a slow node count as right",
           "slow_clock_over_restart", 0},
    Mutant{"late_hello_sets_clock", "a Hello that has waited counts as a slow clock", "late_hello",
           0},
    Mutant{"forgotten_clock_counts", "the time that was agreed with a forgotten member continues",
           "forgotten_clock", 0},
    Mutant{"start_below_horizon",
           "a new process stamps below the times that its peers have promised",
           "slow_clock_and_horizon", 0},
    Mutant{"late_heartbeat_sets_clock", "late heartbeats set the cluster's clock back",
           "heartbeats_in_a_queue", 0},
    Mutant{"pull_repeated_early", "a pull is repeated while its answer is on the link",
           "pull_over_narrow_link", 0},
    Mutant{"rows_asked_early", "a slice of a state is requested again while it is on the link",
           "state_over_narrow_link", 0},
    Mutant{"log_kept_after_copy", "a state that a peer has copied still holds back the log",
           "log_after_copy", 0},
    Mutant{"clock_stays_ahead", "a restart goes on from a time when the clock was ahead",
           "clock_once_ahead", 0},
    Mutant{"hint_believed", "expiry deletes a key without looking at its deadline again", "", 50},
    Mutant{"expiry_awaits_checkpoint", "a far deadline is not found before a checkpoint writes it",
           "expiry_without_checkpoints", 0},
    Mutant{"frozen_deadlines_skipped", "expiry misses the far deadlines of a running checkpoint",
           "expiry_without_checkpoints", 0},
    Mutant{"expires_at_once", "a node deletes a key before the last writes of members can arrive",
           "increment_before_the_deadline", 0},
    Mutant{"expires_while_behind",
           "a node deletes expired keys although it lacks writes of a member", "renewed_while_down",
           0},
    Mutant{"shown_until_killed", "an expired key is visible until it is deleted", "", 50},
    Mutant{"ended_fields_shown", "a field that has ended is visible until it is deleted",
           "hidden_at_once", 0},
    Mutant{"expired_mixes", "a write to an expired key does not delete the old value first",
           "write_after_expiry", 0},
    Mutant{"expiry_spins", "a node that cannot delete expired keys now asks to be woken at once",
           "blocked_expiry", 0},
    Mutant{"retry_shows_expired", "a retried request reads expired keys", "retry_after_expiry", 0},
    Mutant{"flush_leaves_totals", "FLUSHDB does not reset increments", "", 50},
    Mutant{"swept_still_counted", "keys that a sweep deletes stay in the stored number of keys", "",
           50},
    // clients
    Mutant{"reply_before_commit", "replies leave before the record is written", "early_reply", 0},
    Mutant{"left_for_ever", "an element that a node leaves to others is not offered again",
           "pushed_elsewhere", 0},
    Mutant{"round_trip_ignored", "a node takes an element before it can hear that another has it",
           "shared_by_distant_nodes", 0},
    Mutant{"removal_takes_turn", "a node that only removes elements counts as a consumer",
           "only_consumer", 0},
    Mutant{"later_key_overtakes",
           "a client that waits for the turn of its first key takes from the second",
           "keys_by_priority", 0},
    Mutant{"forgets_heard_member", "a member is forgotten although another one is connected to it",
           "one_link_is_down", 0},
    Mutant{"predecessor_joins", "a restored cluster accepts a node of the old one",
           "predecessor_returns", 0},
    Mutant{"voters_merge", "a stranger with data merges although one side has voters",
           "joiner_is_stranger", 0},
    Mutant{"stranger_unconfirmed", "a node lists a stranger that is going to refuse it",
           "joiner_bridges_strangers", 0},
    Mutant{"empty_node_bridges", "a new node joins a second cluster while it copies the first",
           "joiner_bridges_strangers", 0},
    Mutant{"used_join_merges", "the --join that gave a node its data later asks for a merge",
           "joiner_bridges_strangers", 0},
    Mutant{"wipe_unnoticed", "a node serves although a stranger lists its address",
           "joiner_is_wiped_and_written", 0},
    Mutant{"wiped_node_merges", "a stranger at the address of a member is merged",
           "joiner_is_wiped_and_written", 0},
    Mutant{"empty_pair_serves", "two empty nodes serve before they have tried all of --join",
           "two_wiped_meet_first", 0},
    Mutant{"one_list_proves_membership", "a stranger with voters is related if it lists a member",
           "joiner_is_stranger", 0},
    Mutant{"empty_node_serves", "a wiped node goes on serving after it has met the old cluster",
           "second_wiped_node_waits", 0},
    Mutant{"wiped_pair_stays", "two wiped nodes go on serving when a member of their list returns",
           "two_wiped_begin_anew", 0},
    Mutant{"rows_admit_strong_keys", "a state transfer takes ordinary writes of strong keys",
           "joiner_predates_rule", 0},
    Mutant{"intruder_stays", "a node that has written a strong key without its rule serves on",
           "joiner_predates_rule", 0},
    Mutant{"repair_takes_any_source", "a repair ignores the member that was named",
           "repair_from_named_member", 0},
    Mutant{"repair_awaits_other_half", "a repair waits for a source that a split has taken away",
           "repair_in_split", 0},
    Mutant{"repair_before_copy", "a repair begins while a member needs the state",
           "repair_while_state_is_needed", 0},
    Mutant{"corrupt_node_cuts_log", "a node with a corrupt state keeps to its log budget",
           "repair_keeps_log", 0},
    Mutant{"repair_keeps_cursors", "readers of the feed do not learn of a repair",
           "repair_expires_cursors", 0},
    Mutant{"restart_keeps_cursors", "a power cut after a repair leaves the cursors valid",
           "repair_outlives_power_cut", 0},
    Mutant{"corrupt_state_feeds", "a node that awaits a repair shows its keys in the feed",
           "corrupt_state_has_no_feed", 0},
    Mutant{"reconnect_discards_rows", "the rows of a long job go to a connection that has ended",
           "state_job_outlasts_connection", 0},
    Mutant{"restore_precedes_originals", "a restore doubles the writes of an absent member",
           "restore_awaits_originals", 0},
    Mutant{"copy_stays_old", "clients are not told that another node has changed their copies",
           "copies_of_clients", 0},
    Mutant{"always_unsynced", "--sync always does not wait for the sync", "always_means_always", 0},
    Mutant{"token_ignored", "a request does not wait for the writes that its session has seen", "",
           50},
    Mutant{"op_id_lost", "entries do not carry the operation id of their request", "", 50},
    Mutant{"new_rows_of_session_missed",
           "a busy session does not see the operation ids that a checkpoint has stored",
           "retry_of_busy_session", 0},
    Mutant{"retry_forgotten", "a checkpoint does not store operation ids", "", 50},
    Mutant{"digest_of_older_cut",
           "the digest of an older snapshot is sent with the current version vector", "", 200},
    Mutant{"scan_forgets", "a page of a scan lacks its last key", "", 50},
    // the memtable and checkpoints
    Mutant{"load_overwrites", "a cell that is read from disk replaces newer data in memory", "",
           50},
    Mutant{"load_old_base", "a checkpoint ignores the stored cell below a partial one", "", 50},
    Mutant{"counted_twice", "the stored number of elements has changes that are then counted again",
           "", 1600},
    Mutant{"frozen_forgotten", "eviction drops the cells that a checkpoint is writing", "", 400},
    Mutant{"partial_forgets_kills", "a partial cell loses its kill context in its page", "", 400},
    Mutant{"shape_not_updated", "memory does not learn which rows a checkpoint has written", "",
           50},
    Mutant{"removed_row_unmarked", "a removed cell stays on disk", "", 200},
    Mutant{"frozen_marks_cleared", "the cells of a failed checkpoint count as clean", "", 400},
    Mutant{"new_counts_forgotten", "a small collection keeps its stored counts", "", 200},
    Mutant{"stale_stored_counts", "a checkpoint builds on counts that a failed one never wrote", "",
           400},
    Mutant{"shape_of_failed_checkpoint",
           "a checkpoint builds on rows that a failed one never wrote", "", 400},
    Mutant{"gap_forgotten", "reads skip the cells that have left memory", "", 50},
    Mutant{"partial_pending_entry",
           "the index of pending entries misses a concurrent delivery on disk",
           "pending_entry_on_disk", 0},
    Mutant{"backfill_misses_change", "an index of scores misses a write during its build",
           "writes_during_backfill", 0},
    Mutant{"recount_skips_changes", "a count that begins at its row leaves out later changes",
           "writes_during_backfill", 0},
    Mutant{"blind_write_existed", "a text that is written without a read counts as an old key", "",
           200},
    Mutant{"blind_over_anything", "SET does not read a key that has more than a text on disk", "",
           200},
    Mutant{"write_drops_unseen", "a write replaces the bytes of values that it had not seen", "",
           50},
    Mutant{"warm_conflict_silent", "a conflict between two values in memory is not noted", "", 200},
    Mutant{"older_ops_assumed",
           "a concurrent write or delete is taken to have seen the rows on disk", "", 200},
    Mutant{"dirty_cells_assumed", "a concurrent delete is taken to have seen the dirty cells", "",
           200},
    Mutant{"frozen_rewritten", "a write changes the page that a checkpoint is reading", "", 50},
    Mutant{"released_before_written",
           "a write copies no page although the checkpoint has yet to read it", "", 200},
    Mutant{"replacement_holds_writes",
           "the new state waits for a long write that waits for a checkpoint",
           "replaced_beside_long_write", 0},
    Mutant{"reads_hold_state", "a client that reads a corrupt state keeps it from being replaced",
           "damaged_state_in_use", 0},
    Mutant{"renewal_misses_writes",
           "a renewed filter lacks the keys that were written during its walk", "", 200},
    Mutant{"renewal_before_checkpoint", "a filter is renewed from a state without the frozen keys",
           "", 200},
    Mutant{"filter_walk_stops", "after a start, the first rows count as all keys of the state", "",
           50},
    Mutant{"preload_of_old_state", "a preload keeps a page that is older than the last checkpoint",
           "delete_during_preload", 0},
    Mutant{"preload_of_a_part", "a preload takes the first rows of a large object for all",
           "preload_of_large_set", 0},
    Mutant{"dirty_not_noted", "a new dirty object is not added to the index of dirty keys", "", 50},
    Mutant{"evict_dirty", "the end of a checkpoint drops changes that were made meanwhile", "", 50},
    Mutant{"marker_dropped_first", "a range tombstone has no effect while a checkpoint writes it",
           "", 200},
    Mutant{"alone_forgotten", "reads find data that a delete of the whole object covers", "", 50},
    Mutant{"sweep_old_cut",
           "a sweep of an older snapshot ends the range tombstone of a newer delete", "", 200},
    Mutant{"unswept", "a checkpoint ends range tombstones without sweeping", "", 50},
    Mutant{"state_ahead_of_log", "a checkpoint does not sync the log first", "state_ahead", 0},
    Mutant{"checkpoint_torn", "half of a checkpoint file is accepted", "torn_checkpoint", 0},
    Mutant{"partial_replay", "replay applies only the first run of a record", "", 50},
    Mutant{"last_record_skipped", "replay skips the last record", "", 50},
    // long commands, conflicts
    Mutant{"locks_ignored", "entries of peers change keys that a long command is reading", "", 200,
           "0008"},
    Mutant{"part_drops_op", "each part of a long command lacks its last operation", "", 50},
    Mutant{"partial_field_deadline", "a remove hides the concurrent deadline of a field on disk",
           "field_deadline_on_disk", 0},
    Mutant{"time_passes_in_turns", "keys expire between the turns of a long command",
           "deadline_in_turns", 0},
    Mutant{"writers_starve", "a long command begins although a write waits for a lock",
           "progress_beside_readers", 0},
    Mutant{"entries_starve", "a long command begins although an entry of a peer waits for a lock",
           "progress_beside_readers", 0},
    Mutant{"native_requests_starve",
           "a long command begins although a native request waits for a lock",
           "progress_beside_readers", 0},
    Mutant{"expiry_starves", "a long command begins although expiry waits for a lock",
           "expiry_beside_readers", 0},
    Mutant{"long_commands_overtake", "a long command begins before one that came earlier",
           "progress_beside_readers", 0},
    Mutant{"large_run_starves", "a run that waits for a lock is dropped if it is large",
           "progress_beside_scripts", 0},
    Mutant{"busy_counts_as_absent", "expiry stops waiting for a member that is connected",
           "renewal_behind_a_lock", 0},
    Mutant{"expiry_passes_script", "heartbeats do not tell expiry of a running script",
           "renewal_in_a_long_script", 0},
    Mutant{"horizon_passes_script", "heartbeats promise a time after the start of a running script",
           "renewal_in_a_long_script", 0},
    Mutant{"stamped_at_the_end", "the entry of a long script has the time of its end",
           "keepttl_in_a_long_script", 0},
    Mutant{"loser_blamed", "the conflict journal names the first value as the winner", "", 50},
    Mutant{"journal_rows_lost", "journal lines of a failed checkpoint are not written again",
           "conflict_in_failed_checkpoint", 0},
    Mutant{"replay_notes_nothing", "replay notes no conflicts", "", 200},
    Mutant{"flush_decides_nothing", "FLUSHALL does not decide open conflicts first",
           "flush_of_undecided", 0},
    Mutant{"kill_hides_silently", "no conflict is noted after a delete of the value that won",
           "winner_deleted", 0},
    // peers
    Mutant{"cold_kill_is_silent",
           "a checkpoint does not compare the values of a string that a delete has spared",
           "cold_winner_deleted", 0},
    Mutant{"no_pull", "a node never pulls missing entries", "", 50},
    Mutant{"later_origin_last", "later origins of a node always wait for its earlier ones",
           "copied_directory", 0},
    Mutant{"vain_pull_first",
           "later origins of a node wait for an earlier one whose pull was useless",
           "copied_directory", 0},
    Mutant{"hold_unbounded", "the hold buffer has no bound", "", 50},
    Mutant{"hold_first_come", "a full hold buffer drops the new run, whoever has filled it",
           "interleaved_pulls", 0},
    Mutant{"pull_awaits_timeout", "after an answer that had to wait, the next pull takes a timeout",
           "interleaved_pulls", 0},
    Mutant{"credit_beyond_room", "a peer may push more than the hold buffer has room for",
           "interleaved_pushes", 0},
    Mutant{"credit_not_renewed", "a peer is not told when the hold buffer has room again",
           "interleaved_pushes", 0},
    Mutant{"credit_ignored", "a node pushes more than the credit of its peer", "", 50},
    Mutant{"pull_flood", "a node answers a pull however much is in flight already", "", 50},
    Mutant{"received_twice", "an Ack counts entries again that arrive a second time", "", 50},
    Mutant{"waiting_unbounded", "the queue of waiting requests has no bound", "", 50},
    Mutant{"messages_repeated", "a published message that arrives twice is delivered twice", "",
           50},
    Mutant{"damaged_log_is_silent", "a pull of a corrupt record gets no answer", "damaged_log", 0},
    Mutant{"breaker_ignored", "a peer that answers no pulls is asked as often as the others",
           "silent_source", 0},
    Mutant{"pull_storm", "a pull whose answer was useless is repeated at once", "pull_storm", 0},
    Mutant{"ack_volatile", "an Ack calls entries durable that are only applied", "volatile_ack", 0},
    Mutant{"truncate_eagerly", "the log is truncated although peers lack entries on their disks",
           "eager_floor", 0},
    Mutant{"silent_floor", "a pull of truncated entries gets no answer", "joiner_below_floor", 0},
    Mutant{"union_sync", "state transfer restores values that one side has removed", "both_forgot",
           0},
    Mutant{"copy_over_own_state",
           "a node that has data copies the rows of a peer instead of joining them", "both_forgot",
           0},
    Mutant{"files_keep_local_rows", "a new node keeps the rows about the log of its source",
           "files_are_copied", 0},
    Mutant{"files_for_ever", "a node asks again for files that it cannot use", "files_do_not_open",
           0},
    Mutant{"scan_of_old_state", "SCAN continues with an iterator from before a checkpoint",
           "scan_across_checkpoint", 0},
    Mutant{"partial_install",
           "state transfer leaves out a third of the rows, but the version vector advances",
           "both_forgot", 0},
    Mutant{"fold_keeps_cell_rows", "a new key row leaves the old cell rows on disk",
           "dies_during_format_upgrade", 0},
    Mutant{"spill_keeps_key_row", "a key that has outgrown its key row keeps it",
           "key_outgrows_its_row", 0},
    Mutant{"late_index_row_stays", "an earlier deadline does not move the index row",
           "renewed_behind_its_index_row", 0},
    Mutant{"passed_index_row_stays", "a checkpoint keeps an index row that expiry has passed",
           "renewed_behind_its_index_row", 0},
    Mutant{"renewed_key_untouched", "expiry leaves a renewed key out of the next checkpoint",
           "renewed_behind_its_index_row", 0},
    Mutant{"upgrade_stays_local", "members do not follow to disk format 4",
           "dies_during_format_upgrade", 0},
    Mutant{"key_rows_for_older_peer", "a member of an older format gets files with key rows",
           "rows_for_an_older_format", 0},
    Mutant{"transfer_counts_halves",
           "state transfer counts a new field with a value and increments twice", "", 200},
    Mutant{"transfer_counts_changed_cells",
           "state transfer counts a key by the cells that it changes", "", 200},
    Mutant{"spilled_rows_lost", "a checkpoint lacks the rows that it has sorted on the disk", "",
           200},
    Mutant{"sync_live_only", "state transfer compares only visible values",
           "takes_over_what_is_left", 0},
    Mutant{"install_no_barrier", "entries of peers are applied while two states are compared",
           "add_during_comparison", 0},
    Mutant{"copy_of_older_state", "a corrupt state is replaced by one that has seen less",
           "damaged_state", 0},
    Mutant{"damage_spreads", "a node with a corrupt state gives it to other nodes",
           "damaged_source", 0},
    Mutant{"write_hides_lost_row", "a checkpoint stores the counts of the rows that were read",
           "write_beside_lost_row", 0},
    Mutant{"delete_hides_lost_row",
           "a sweep does not compare the counters that it meets with their count",
           "delete_of_lost_counter", 0},
    Mutant{"state_sent_unchecked", "a node sends its rows without comparing them with its counts",
           "lost_row_at_source", 0},
    Mutant{"backup_counts_no_items",
           "a backup does not compare the items of a key with their count", "lost_row_in_backup",
           0},
    Mutant{"self_check_not_awaited",
           "a node tells a mirror that its state is intact before it has read it",
           "lost_row_at_edge", 0},
    Mutant{"seal_without_close", "an origin is sealed without asking who has more of its entries",
           "", 200, "R8.1"},
    Mutant{"closed_for_good", "after its promise a node refuses entries that other members have",
           "promised_too_little", 0},
    Mutant{"first_seal_refuses", "a node gives up for a seal that its only peer of the moment has",
           "lone_seal", 0},
    Mutant{"twin_seals", "one of two processes with the same identity agrees to a seal for both",
           "seal_between_copies", 0},
    Mutant{"old_seal_refuses", "a node that has met a wrong seal gives up for the right one, too",
           "right_seal_after_lone_seal", 0},
    Mutant{"gc_eager", "the tombstone of a counter is deleted at once", "adds_to_what_was_deleted",
           0},
    Mutant{"gc_in_memory_eager", "a read drops the tombstones of counters from memory at once",
           "adds_to_a_deleted_field", 0},
    Mutant{"gc_any_reset", "a tombstone is deleted before all members have the reset",
           "adds_to_what_was_deleted", 0},
    Mutant{"stab_overtake",
           "an acknowledgement counts before earlier writes of its sender have arrived",
           "overtaken_increment", 0},
    Mutant{"stab_ended_epoch", "ended origins count as complete before they are sealed",
           "increment_of_the_dead", 0},
    Mutant{"collected_returns", "a counter comes back whose tombstone the other state has deleted",
           "deleted_before_the_backup", 0},
    Mutant{"add_beats_tombstone", "an add wins over a concurrent remove of a remove-wins set",
           "CRDT.RWADD x ‖ CRDT.RWREM x", 0},
    Mutant{"add_keeps_tombstone", "an add loses to a remove that it has seen",
           "CRDT.RWADD x ‖ CRDT.RWREM x", 0},
    Mutant{"blind_remove_is_silent", "the remove of an absent element leaves no tombstone",
           "overtaken_add", 0},
    Mutant{"delete_forgets_removes", "DEL of a remove-wins set loses to a concurrent add",
           "CRDT.RWADD ‖ DEL", 0},
    Mutant{"collection_unmasks", "a tombstone goes without the adds that it masks",
           "masked_add_is_collected", 0},
    Mutant{"removals_stay", "stable tombstones of removes are never deleted",
           "added_after_collection", 0},
    Mutant{"join_unready", "a joining node serves clients before it has caught up", "early_joiner",
           0},
    Mutant{"joined_volatile", "a new node counts as joined before that is on its disk",
           "joiner_loses_power", 0},
    // the voters of strong keys
    Mutant{"raft_any_base", "the leader appends a batch whose base lies within its log",
           "batch_of_old_state", 0},
    Mutant{"raft_skips_sync", "Raft's messages and commits leave before the sync",
           "followers_without_sync", 0},
    Mutant{"raft_trusts_old_log", "a restarted voter takes its log for synced",
           "followers_without_sync", 0},
    Mutant{"raft_early_entry", "a voter takes a batch whose dependencies it lacks",
           "lost_dependency", 0},
    Mutant{"raft_early_snapshot", "a voter takes a snapshot whose data it lacks",
           "snapshot_without_data", 0},
    Mutant{"raft_trims_unapplied", "Raft's log drops a batch that D does not cover",
           "trim_before_sync", 0},
    Mutant{"raft_any_instance", "a voter takes messages of another instance", "voters_under_faults",
           0},
    Mutant{"raft_commit_unclamped", "a late heartbeat lowers the commit index", "late_append", 0},
    Mutant{"raft_rejects_old_append", "a follower rejects entries from before its snapshot",
           "append_before_snapshot", 0},
    Mutant{"raft_hides_term", "a refused pre-vote does not tell the voter's term",
           "longer_log_older_term", 0},
    Mutant{"raft_follower_counts", "a follower passes votes to libraft", "late_vote", 0},
    Mutant{"raft_batch_waits", "a batch for an idle follower waits for the next heartbeat",
           "batch_after_a_pause", 0},
    // strong keys
    Mutant{"strong_keys_unguarded", "a node runs a request itself although it reads a strong key",
           "undeclared_strong_key", 0},
    Mutant{"failed_request_stays", "a request that fails leaves its writes in the batch",
           "mixed_request", 0},
    Mutant{"answer_before_commit", "the leader answers before its batch is committed",
           "leader_without_majority", 0},
    Mutant{"any_batch_is_own", "a leader takes a later leader's batch for its own",
           "leader_without_majority", 0},
    Mutant{"no_receipts", "a batch does not name the calls in it", "leader_dies_before_answer", 0},
    Mutant{"unknown_runs_again", "a write whose outcome is unknown goes to the next leader",
           "leader_dies_before_answer", 0},
    Mutant{"gap_ignored", "a call counts as not run although a state transfer hid its receipt",
           "receipt_in_state_transfer", 0},
    Mutant{"call_without_context", "the leader runs a call before it has the V of the caller",
           "lock_protects_ordinary_keys", 0},
    Mutant{"answer_before_context", "a node passes an answer on before it has its batch",
           "lock_protects_ordinary_keys", 0},
    Mutant{"batch_drops_op_id", "a batch keeps no answers for retries", "strong_retry_elsewhere",
           0},
    Mutant{"watch_misses_batch", "EXEC overlooks earlier writes of its batch",
           "two_execs_in_one_batch", 0},
    Mutant{"lost_watch_holds", "EXEC succeeds at a leader that has not seen its WATCH",
           "watch_at_lost_leader", 0},
    Mutant{"leader_uses_own_clock", "a new leader does not continue the clock of S",
           "leader_with_clock_ahead", 0},
    Mutant{"due_key_tried_again", "the leader repeats the delete of a key that waits for a batch",
           "expiry_awaits_slow_commit", 0},
    Mutant{"strong_never_stable", "resets of S never count as stable", "deleted_strong_counter", 0},
    Mutant{"pending_rule_serves", "the leader serves the keys of a pending rule",
           "rule_waits_for_writes", 0},
    Mutant{"rule_unconfirmed", "a rule comes into force without confirmations",
           "two_first_voter_lists", 0},
    Mutant{"rule_overtakes_writes", "a rule comes into force before the writes that missed it",
           "rule_waits_for_writes", 0},
    Mutant{"gate_admits_strong_keys",
           "a node applies a write of a strong key by another origin than S",
           "restored_before_the_rule", 0},
    Mutant{"salvage_takes_strong", "salvage keeps the writes of strong keys",
           "restored_before_the_rule", 0},
    Mutant{"voter_forgets", "a voter starts without its stored state", "power_cut_of_all_voters",
           0},
    Mutant{"votes_truncated", "the log is cut above the votes", "votes_before_checkpoint", 0},
    Mutant{"amnesiac_votes", "a voter that cannot read its votes takes part", "corrupt_votes", 0},
    Mutant{"stalled_leader_stays", "a leader that cannot apply batches goes on leading",
           "leader_with_full_disk", 0},
    Mutant{"hung_sync_ignored", "a leader whose sync hangs goes on leading",
           "leader_with_hung_disk", 0},
    Mutant{"stuck_leader_sends_heartbeats", "a leader that cannot hand over prevents an election",
           "leader_cannot_replicate", 0},
    Mutant{"ineligible_voter_campaigns", "a voter that cannot store asks for votes",
           "voter_with_nearly_full_disk", 0},
    Mutant{"leader_awaits_lost_log", "a leader whose log lacks applied commits never proposes",
           "leader_elected_by_old_copy", 0},
    Mutant{"rollback_of_votes_ignored", "nobody remembers the position of a voter in Raft",
           "rolled_back_voter", 0},
    Mutant{"rollback_of_writes_ignored", "nobody remembers D of a voter",
           "rolled_back_voter_without_leader", 0},
    Mutant{"every_waiter_tries", "all waiting clients try for one element",
           "one_try_for_each_element", 0},
    Mutant{"no_look_after_try", "a client does not look at the local copy after an empty try",
           "push_overtakes_empty_try", 0},
    Mutant{"try_keeps_element", "an element that a try has left is not offered again",
           "try_takes_other_key", 0},
    Mutant{"timeout_ends_try", "a wait ends while its try is on its way", "timeout_during_try", 0},
    Mutant{"closed_client_tries", "the try of a closed client goes to the next leader",
           "worker_leaves_during_election", 0},
    Mutant{"large_job_not_in_receipt", "only the leader has a large job that it has popped",
           "large_job_in_failover", 0},
    Mutant{"slow_try_given_up", "a try is given up while its batch may still be committed",
           "job_in_slow_commit", 0},
    Mutant{"rule_passes_long_command", "a new rule is applied during a long command",
           "rule_during_long_write", 0},
    Mutant{"element_awaits_entries", "a job waits for a batch that its node cannot apply",
           "worker_at_node_without_entries", 0},
    Mutant{"minority_waits_for_ever", "a wait for a strong key goes on without a leader",
           "worker_in_minority", 0},
    Mutant{"leader_serves_other_half", "the leader runs calls of a node that a split moves",
           "try_after_plan", 0},
    Mutant{"any_mark_proves_not_run", "a mark of another origin S proves that a call has not run",
           "call_without_outcome_in_split", 0},
    Mutant{"messages_not_in_mark", "only the leader sends the messages of a batch",
           "message_outlives_leader", 0},
    Mutant{"replay_publishes", "a node that starts delivers the messages in its log again",
           "message_outlives_leader", 0},
    Mutant{"expiry_before_strong_clock", "a node expires keys before it has set the clock of S",
           "restart_after_removed_rule", 0},
    Mutant{"no_mark_at_stop", "a leader stops without writing the time", "sole_voter_restarts", 0},
    Mutant{"refused_setid_moves_group", "a refused XGROUP SETID leaves its position in the cache",
           "refused_setid", 0},
    Mutant{"leader_just_stops", "a leader stops without handing over", "stopping_leader", 0},
    Mutant{"voter_forgotten", "members forget a voter that they do not reach",
           "voters_behind_a_partition", 0},
    Mutant{"leader_moves_for_small_share", "the leader moves for a gain below a fifth",
           "day_in_three_regions", 0},
    Mutant{"leader_moves_for_short_time", "the leader moves for a gain below 5 ms",
           "day_in_three_regions", 0},
    Mutant{"leader_follows_burst", "the leader moves after one window", "day_in_three_regions", 0},
    Mutant{"leader_moves_again_at_once", "a new leader has no minimum tenure",
           "day_in_three_regions", 0},
    // zones
    Mutant{"one_side_compresses", "a node compresses for a peer that does not want it",
           "links_that_compress", 0},
    Mutant{"message_overtakes_writes", "a published message leaves before gathered writes",
           "gathered_writes", 0},
    Mutant{"first_member_is_source", "a new node does not wait for members of its own zone",
           "join_through_other_zone", 0},
    Mutant{"zone_ignored", "a node pulls from any zone", "backlog_of_dead_writer", 0},
    // shards
    Mutant{"shards_replicate", "nodes of different shards replicate", "relayed_part", 0},
    Mutant{"slots_taken", "a new shard claims slots that have an owner", "lost_shard", 0},
    Mutant{"joiner_founds_shard", "a node with --join claims its --slots", "two_wiped_members", 0},
    Mutant{"init_changes_replies", "CROSSSLOT begins with shard init", "first_shard", 0},
    Mutant{"split_with_databases", "a plan is made although database 3 has keys", "first_shard", 0},
    Mutant{"plan_routes_nothing", "a node serves all slots after the plan", "open_plan", 0},
    Mutant{"moved_clients_sleep", "clients stay blocked on keys that have moved", "open_plan", 0},
    Mutant{"foreign_rows_visible", "scripts and scans see foreign keys", "open_plan", 0},
    Mutant{"flush_in_split", "a flush runs while a plan is open", "open_plan", 0},
    Mutant{"users_change_in_split", "users change while a plan is open", "open_plan", 0},
    Mutant{"parent_token_waits", "a child waits for writes of its sibling that a token names",
           "parent_token", 0},
    Mutant{"split_by_majority", "a split goes on without a member", "split_without_member", 0},
    Mutant{"sweep_before_part", "the sweep begins while the halves replicate",
           "split_without_member", 0},
    Mutant{"split_overtakes_writes", "a confirmation counts before the writes behind it",
           "write_behind_confirmation", 0},
    Mutant{"split_skips_spread", "a node parts as soon as it has all writes itself",
           "new_half_lags", 0},
    Mutant{"split_counts_applied", "a split counts V instead of D", "power_cut_in_split", 0},
    Mutant{"split_skips_seals", "a split does not wait for the seal of a forgotten member",
           "forgotten_in_split", 0},
    Mutant{"plan_passes_long_command", "the plan is applied during a long command",
           "long_write_in_split", 0},
    Mutant{"split_overtakes_batch", "a split does not wait for the leader of strong keys",
           "batch_in_split", 0},
    Mutant{"split_forgets_members", "--away-limit holds while a plan is open", "dead_half", 0},
    Mutant{"last_of_half_forgotten", "the last member of a half can be forgotten", "dead_half", 0},
    Mutant{"unassigned_member_serves", "a member without a half serves all slots",
           "unassigned_member", 0},
    Mutant{"part_without_unassigned", "the halves part although a member belongs to neither",
           "unassigned_member", 0},
    Mutant{"claims_at_plan", "new claims are published with the plan", "concurrent_plans", 0},
    Mutant{"parent_id_replicates", "a node without the plan replicates with the halves",
           "restored_before_the_plan", 0},
    Mutant{"salvage_unswept", "no sweep follows a salvage", "restored_before_the_plan", 0},
    Mutant{"only_writer_parts", "only the writer of part closes its links", "relayed_part", 0},
    Mutant{"messages_on_both_links", "a node reads a member link that its sender has given up",
           "message_behind_part", 0},
    Mutant{"sweep_unconfirmed", "a half sweeps before the other one has parted",
           "other_half_silent", 0},
    Mutant{"other_half_forgotten", "the members of the other half are marked as left",
           "member_behind_part", 0},
    Mutant{"seal_before_all_parted", "a member without part is asked for promises",
           "member_behind_part", 0},
    Mutant{"claim_before_sync", "a claim is published before it is on the disk",
           "power_cut_after_part", 0},
});

// A process runs at most one mutant, which is set before the cluster is created.
std::string active;

std::string sentence(const Violation& violation) {
  return "[" + violation.rule + "] " + violation.sentence;
}

// Prints "where|sentence|checker" if a violation is found.
void try_to_kill(const Mutant& mutant, std::FILE* out) {
  switch_on(mutant.name);
  for (const Scenario& scenario :
       mutant.scenario.empty() ? std::span<const Scenario>() : scenarios()) {
    if (scenario.name != mutant.scenario) {
      continue;
    }
    if (const auto result = run_scenario(scenario, false); result.violation) {
      std::fprintf(out, "scenario %s|%s|%s\n", std::string(scenario.name).c_str(),
                   sentence(*result.violation).c_str(), result.violation->checker.c_str());
      return;
    }
  }
  std::string found;
  for (std::uint64_t seed = 1; seed <= mutant.seeds; ++seed) {
    const auto result = run_seed({.seed = seed});
    if (!result.violation) {
      continue;
    }
    const bool is_wanted =
        result.violation->rule == mutant.rule || result.violation->checker.starts_with(mutant.rule);
    if (found.empty() || is_wanted) {
      found = "seed " + std::to_string(seed) + " of " + std::to_string(mutant.seeds) + "|" +
              sentence(*result.violation) + "|" + result.violation->checker;
    }
    if (is_wanted) {
      break;
    }
  }
  if (!found.empty()) {
    std::fprintf(out, "%s\n", found.c_str());
  }
}

// Runs the same seeds and scenarios without a mutant, and prints a line for each violation.
void try_without(std::uint64_t part, std::uint64_t parts, std::uint64_t seeds, std::FILE* out) {
  switch_on({});
  for (std::uint64_t seed = 1 + part; seed <= seeds; seed += parts) {
    if (const auto result = run_seed({.seed = seed}); result.violation) {
      std::fprintf(out, "seed %s: %s\n", std::to_string(seed).c_str(),
                   sentence(*result.violation).c_str());
    }
  }
  for (const Scenario& scenario : part == 0 ? scenarios() : std::span<const Scenario>()) {
    if (const auto result = run_scenario(scenario, false); result.violation) {
      std::fprintf(out, "scenario %s: %s\n", std::string(scenario.name).c_str(),
                   sentence(*result.violation).c_str());
    }
  }
}

bool shipping_code_passes(std::uint64_t seeds, std::uint64_t jobs) {
  bool passes = true;
  const auto reports = run_in_processes(
      jobs, jobs, [&](std::size_t part, std::FILE* out) { try_without(part, jobs, seeds, out); });
  for (const WorkerReport& report : reports) {
    passes = passes && report.lines.empty() && report.signal == 0;
    for (const std::string& line : report.lines) {
      std::printf("without a mistake, %s\n", line.c_str());
    }
  }
  return passes;
}

struct Fate {
  bool dead = false;
  std::string checker;     // the checker that found it; empty if another part did
  std::uint64_t seed = 0;  // the seed that found it; 0: a scenario did
};

// A crash does not count as found: a checker must name the violation.
Fate print_fate(const Mutant& mutant, const WorkerReport& report) {
  const std::string name(mutant.name);
  if (!report.lines.empty()) {
    const std::string& line = report.lines.front();
    const std::size_t bar = line.find('|');
    const std::size_t by = line.rfind('|');
    std::printf("%-20s dies by %s: %s\n", name.c_str(), line.substr(0, bar).c_str(),
                line.substr(bar + 1, by - bar - 1).c_str());
    constexpr std::string_view by_seed = "seed ";
    return {true, line.substr(by + 1),
            line.starts_with(by_seed) ? std::stoull(line.substr(by_seed.size())) : 0};
  }
  std::printf("%-20s SURVIVES %s%s\n", name.c_str(),
              mutant.scenario.empty() ? (std::to_string(mutant.seeds) + " seeds").c_str()
                                      : ("scenario " + std::string(mutant.scenario)).c_str(),
              report.signal != 0 ? ": it crashed, and no checker spoke" : "");
  return {};
}

// Checks that every checker has found at least one mutant. Otherwise the checker proves nothing.
bool all_checkers_spoke(const std::set<std::string>& spoke) {
  bool all_spoke = true;
  for (const std::string& name : names_of_checkers()) {
    if (!spoke.contains(name)) {
      std::printf(
          "FAILED: no mutant dies by the checker \"%s\"; add one that names it as its rule\n",
          name.c_str());
      all_spoke = false;
    }
  }
  return all_spoke;
}

}  // namespace

std::span<const Mutant> mutants() { return all; }
void switch_on(std::string_view name) { active = name; }
bool is_on(std::string_view name) { return active == name; }

bool hunt_mutants(std::string_view only, std::uint64_t jobs) {
  std::vector<Mutant> hunted;
  for (const Mutant& mutant : all) {
    if (only.empty() || mutant.name == only) {
      hunted.push_back(mutant);
    }
  }
  const auto reports = run_in_processes(hunted.size(), jobs, [&](std::size_t part, std::FILE* out) {
    try_to_kill(hunted[part], out);
  });
  std::size_t killed = 0;
  std::set<std::string> found_by;
  std::uint64_t seeds = 0;  // up to the last one that has found a mutant
  for (std::size_t i = 0; i < hunted.size(); ++i) {
    const Fate fate = print_fate(hunted[i], reports[i]);
    killed += fate.dead ? 1 : 0;
    found_by.insert(fate.checker);
    seeds = std::max(seeds, fate.seed);
  }
  const bool passes = shipping_code_passes(seeds, jobs);
  std::printf("%zu of %zu mutants die; the shipping code %s the same %s seeds and all scenarios\n",
              killed, hunted.size(), passes ? "passes" : "FAILS", std::to_string(seeds).c_str());
  const bool complete = !only.empty() || all_checkers_spoke(found_by);
  return passes && complete && killed == hunted.size() && killed > 0;
}

}  // namespace starling::sim

// The functions of all commands, one file per family.
#pragma once

#include <span>

#include "server/resp/call.h"

namespace starling::resp {

// Commands on data. They run within a transaction.
[[nodiscard]] std::span<const Binding> string_commands();
[[nodiscard]] std::span<const Binding> lcs_commands();
[[nodiscard]] std::span<const Binding> key_commands();
[[nodiscard]] std::span<const Binding> key_copy_commands();
[[nodiscard]] std::span<const Binding> key_inspection_commands();
[[nodiscard]] std::span<const Binding> hash_commands();
[[nodiscard]] std::span<const Binding> hash_deadline_commands();
[[nodiscard]] std::span<const Binding> set_commands();
[[nodiscard]] std::span<const Binding> remove_wins_commands();
[[nodiscard]] std::span<const Binding> bitmap_commands();
[[nodiscard]] std::span<const Binding> hyperloglog_commands();
[[nodiscard]] std::span<const Binding> geo_commands();
[[nodiscard]] std::span<const Binding> dump_commands();
[[nodiscard]] std::span<const Binding> sort_commands();
[[nodiscard]] std::span<const Binding> list_commands();
[[nodiscard]] std::span<const Binding> stream_commands();
[[nodiscard]] std::span<const Binding> consumer_group_commands();
[[nodiscard]] std::span<const Binding> group_reading_commands();
[[nodiscard]] std::span<const Binding> group_claim_commands();
[[nodiscard]] std::span<const Binding> group_delete_commands();
[[nodiscard]] std::span<const Binding> group_info_commands();
[[nodiscard]] std::span<const Binding> json_read_commands();
[[nodiscard]] std::span<const Binding> json_write_commands();
[[nodiscard]] std::span<const Binding> sorted_set_commands();
[[nodiscard]] std::span<const Binding> sorted_set_range_commands();
[[nodiscard]] std::span<const Binding> sorted_set_algebra_commands();
[[nodiscard]] std::span<const Binding> server_commands_on_data();
[[nodiscard]] std::span<const Binding> cluster_commands_on_data();
[[nodiscard]] std::span<const Binding> crdt_commands_on_data();
[[nodiscard]] std::span<const Binding> scripting_commands_on_data();

// Commands on the connection or the node. They run without a transaction.
[[nodiscard]] std::span<const Binding> transaction_commands();
[[nodiscard]] std::span<const Binding> connection_commands();
[[nodiscard]] std::span<const Binding> user_commands();  // ACL
[[nodiscard]] std::span<const Binding> client_commands();
[[nodiscard]] std::span<const Binding> tracking_commands();  // CLIENT TRACKING and its relatives
[[nodiscard]] std::span<const Binding> table_commands();     // COMMAND
[[nodiscard]] std::span<const Binding> pubsub_commands();
[[nodiscard]] std::span<const Binding> server_commands();
[[nodiscard]] std::span<const Binding> info_commands();
[[nodiscard]] std::span<const Binding> config_commands();  // SLOWLOG too
[[nodiscard]] std::span<const Binding> latency_commands();
[[nodiscard]] std::span<const Binding> scripting_commands();
[[nodiscard]] std::span<const Binding> cluster_commands();
[[nodiscard]] std::span<const Binding> sentinel_commands();
[[nodiscard]] std::span<const Binding> refused_commands();
[[nodiscard]] std::span<const Binding> feed_commands();
[[nodiscard]] std::span<const Binding> crdt_commands();
[[nodiscard]] std::span<const Binding> service_commands();

}  // namespace starling::resp

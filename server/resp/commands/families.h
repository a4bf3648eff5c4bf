// The rows of the command table. Each file of this folder ends with the rows of its handlers.
#pragma once

#include <span>

#include "server/resp/call.h"

namespace starling::resp {

using CommandRows = std::span<const CommandInfo>;

[[nodiscard]] CommandRows string_commands();
[[nodiscard]] CommandRows lcs_commands();
[[nodiscard]] CommandRows key_commands();
[[nodiscard]] CommandRows key_copy_commands();
[[nodiscard]] CommandRows dump_commands();
[[nodiscard]] CommandRows sort_commands();
[[nodiscard]] CommandRows key_inspection_commands();
[[nodiscard]] CommandRows refused_commands();
[[nodiscard]] CommandRows hash_commands();
[[nodiscard]] CommandRows hash_deadline_commands();
[[nodiscard]] CommandRows set_commands();
[[nodiscard]] CommandRows list_commands();
[[nodiscard]] CommandRows sorted_set_commands();
[[nodiscard]] CommandRows sorted_set_range_commands();
[[nodiscard]] CommandRows sorted_set_algebra_commands();
[[nodiscard]] CommandRows bitmap_commands();
[[nodiscard]] CommandRows hyperloglog_commands();
[[nodiscard]] CommandRows geo_commands();
[[nodiscard]] CommandRows consumer_group_commands();
[[nodiscard]] CommandRows stream_commands();
[[nodiscard]] CommandRows group_claim_commands();
[[nodiscard]] CommandRows group_reading_commands();
[[nodiscard]] CommandRows json_write_commands();
[[nodiscard]] CommandRows json_read_commands();
[[nodiscard]] CommandRows transaction_commands();
[[nodiscard]] CommandRows pubsub_commands();
[[nodiscard]] CommandRows connection_commands();
[[nodiscard]] CommandRows client_commands();
[[nodiscard]] CommandRows config_commands();
[[nodiscard]] CommandRows table_commands();
[[nodiscard]] CommandRows info_commands();
[[nodiscard]] CommandRows server_commands();
[[nodiscard]] CommandRows latency_commands();
[[nodiscard]] CommandRows scripting_commands();
[[nodiscard]] CommandRows cluster_commands();
[[nodiscard]] CommandRows user_commands();
[[nodiscard]] CommandRows crdt_commands();
[[nodiscard]] CommandRows feed_commands();
[[nodiscard]] CommandRows remove_wins_commands();
[[nodiscard]] CommandRows sentinel_commands();
[[nodiscard]] CommandRows stream_info_commands();
[[nodiscard]] CommandRows tracking_commands();

inline constexpr CommandRows (*command_families[])() = {
    string_commands,
    lcs_commands,
    key_commands,
    key_copy_commands,
    dump_commands,
    sort_commands,
    key_inspection_commands,
    refused_commands,
    hash_commands,
    hash_deadline_commands,
    set_commands,
    list_commands,
    sorted_set_commands,
    sorted_set_range_commands,
    sorted_set_algebra_commands,
    bitmap_commands,
    hyperloglog_commands,
    geo_commands,
    consumer_group_commands,
    stream_commands,
    group_claim_commands,
    group_reading_commands,
    json_write_commands,
    json_read_commands,
    transaction_commands,
    pubsub_commands,
    connection_commands,
    client_commands,
    config_commands,
    table_commands,
    info_commands,
    server_commands,
    latency_commands,
    scripting_commands,
    cluster_commands,
    user_commands,
    crdt_commands,
    feed_commands,
    remove_wins_commands,
    sentinel_commands,
    stream_info_commands,
    tracking_commands,
};

// The handler of every "container|help": the syntax and the summary of each subcommand.
void container_help(Call& call);

}  // namespace starling::resp

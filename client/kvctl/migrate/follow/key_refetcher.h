// Reads keys from the source again when the stream alone cannot produce their values.
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "client/kvctl/migrate/follow/command_writer.h"

namespace starling::cli {

class KeyRefetcher {
 public:
  KeyRefetcher(ApplyContext& context, KeysAhead& ahead, TtlTracker& ttls, BatchSender& sender,
               CommandWriter& writer)
      : context_(context), ahead_(ahead), ttls_(ttls), sender_(sender), writer_(writer) {}

  // Replaces a change by the values of the keys that it writes.
  [[nodiscard]] Applied replace(const migration::Args& args,
                                const std::vector<migration::KeyUse>& uses);
  // The same if the change keeps a key alive that may have expired here. True if it was replaced.
  [[nodiscard]] std::expected<bool, Failure> replace_if_reviving(
      const migration::Args& args, const std::vector<migration::KeyUse>& uses);
  [[nodiscard]] Applied refetch_overdue();
  [[nodiscard]] Applied refetch_expired();
  [[nodiscard]] Applied refetch_moved(std::vector<migration::KeyName>& keys);

 private:
  Applied refetch_expired_early(const std::vector<migration::KeyName>& keys);
  std::expected<void, SourceReadError> refetch(const migration::KeyUse& use,
                                               const std::string& key);
  std::expected<bool, Failure> refetch_if_permitted(const migration::KeyUse& use,
                                                    const std::string& key, std::string_view why);

  ApplyContext& context_;
  KeysAhead& ahead_;
  TtlTracker& ttls_;
  BatchSender& sender_;
  CommandWriter& writer_;
};

}  // namespace starling::cli

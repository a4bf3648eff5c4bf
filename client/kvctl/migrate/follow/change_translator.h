// Turns a data change of the source into commands that have the same effect at the node.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "client/kvctl/migrate/follow/key_refetcher.h"

namespace starling::cli {

class ChangeTranslator {
 public:
  enum class Filter : std::uint8_t { on, off };  // `ApplyOptions::filter`

  ChangeTranslator(ApplyContext& context, KeyLedger& keys, const ResumeStore& resume,
                   BatchSender& sender, CommandWriter& writer, KeyRefetcher& refetcher)
      : context_(context),
        keys_(keys),
        resume_(resume),
        sender_(sender),
        writer_(writer),
        refetcher_(refetcher) {}

  // `db`: the database that is selected at the source.
  [[nodiscard]] Applied translate(std::uint32_t db, migration::Args args, Filter filter);
  [[nodiscard]] std::uint64_t changes() const { return changes_; }  // of selected keys

 private:
  using Uses = std::vector<migration::KeyUse>;

  Uses select(std::uint32_t db, migration::Args& args, Filter filter);
  void report_unreachable(const migration::Args& args, const Uses& uses);
  Applied translate_plain(std::uint32_t db, migration::Args args, Uses uses);
  [[nodiscard]] bool is_in_sync(std::uint32_t db, const migration::KeyUse& use,
                                const std::string& key) const;
  bool keep_keys_in_sync(std::uint32_t db, migration::Args& args, const Uses& uses) const;
  void claim_keys(migration::Args& args, const Uses& uses);
  Applied write(std::uint32_t db, migration::Args args, const Uses& uses);
  Applied write_effects(std::uint32_t db, const migration::Args& args);

  ApplyContext& context_;
  KeyLedger& keys_;
  const ResumeStore& resume_;
  BatchSender& sender_;
  CommandWriter& writer_;
  KeyRefetcher& refetcher_;
  std::uint64_t changes_ = 0;
};

}  // namespace starling::cli

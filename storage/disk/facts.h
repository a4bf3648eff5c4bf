// Facts (the node's metadata): small values that rarely change and are durable as soon as they are
// stored.
#pragma once

#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "storage/store.h"

namespace starling {

using FactMap = std::map<std::string, std::string, std::less<>>;

// docs/internals/storage-format.md describes the bytes.
[[nodiscard]] std::string encode_facts(const FactMap& facts);
[[nodiscard]] std::optional<FactMap> decode_facts(std::string_view bytes);

// All facts are in one file, which is replaced as a whole. After a crash the file holds either the
// old values or the new ones. Corrupt bytes are detected and never read as values.
// Runs on: main thread.
class Facts {
 public:
  [[nodiscard]] static StoreResult<Facts> open(const std::filesystem::path& path);

  [[nodiscard]] StoreResult<void> put(std::string_view name, std::string_view value);
  [[nodiscard]] std::optional<std::string> get(std::string_view name) const;

 private:
  Facts(std::filesystem::path path, FactMap facts)
      : path_(std::move(path)), facts_(std::move(facts)) {}

  std::filesystem::path path_;
  FactMap facts_;
};

}  // namespace starling

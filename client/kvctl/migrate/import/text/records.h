// The records of an import from a text file: each of them changes one key.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "client/kvctl/migrate/import/text/ndjson.h"
#include "common/error.h"

namespace starling::cli {

struct Record {
  std::uint64_t line = 0;  // on which the record begins
  std::string text;        // the bytes of the record, which decide whether it was loaded before
  Expected<ImportLine> content;
};

// Fills the next record. False at the end.
using NextRecord = std::function<bool(Record& record)>;

}  // namespace starling::cli

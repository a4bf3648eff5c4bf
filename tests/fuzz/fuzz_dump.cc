// Decodes any bytes as the payload of RESTORE. They must be refused, or encode to the same bytes
// again. The fuzz target adds the right checksum, because random bytes never have one.
#include <string>

#include "crdt/entry.h"
#include "crdt/varint.h"
#include "server/resp/values/dump.h"
#include "tests/fuzz/fuzz.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace starling;
  std::string bytes(fuzz::as_bytes(data, size));
  (void)resp::read_dump(bytes);
  put_be(bytes, roll_hash(0, bytes));
  if (const auto dumped = resp::read_dump(bytes)) {
    resp::DumpWriter again(dumped->type, dumped->has_deadlines);
    for (const std::string_view part : dumped->parts) {
      again.add(part);
    }
    fuzz::require(again.finish() == bytes);
  }
  return 0;
}

#include "server/replica/state_machine/disk_format.h"

#include "crdt/mutants.h"
#include "crdt/varint.h"
#include "server/replica/base/facts.h"

namespace starling::replica {
namespace {

// `is_optional`: key rows are `undecided` or `on`.
std::string format_fact(unsigned of_data, bool is_optional) {
  return {static_cast<char>(of_data), static_cast<char>(is_optional)};
}

}  // namespace

DiskFormat::DiskFormat(const Store& store)
    : fact_(store.get_fact(fact_format).value_or(std::nullopt).value_or(format_fact(1, false))) {
  using enum wire::KeyRows;
  ByteReader in(fact_);
  const unsigned noted = in.u8();
  const bool is_optional = in.u8() != 0;
  if (store.format() >= key_row_format) {
    of_data_ = noted;
    key_rows_ = is_optional ? on : required;
  } else {
    // An older program may have completed the join.
    const bool has_joined = store.get_fact(fact_joined).value_or(std::nullopt).has_value();
    of_data_ = store.format();
    key_rows_ = is_optional && !has_joined ? undecided : off;
  }
}

StoreResult<void> DiskFormat::create(Store& store, bool founds_cluster) {
  const auto put = store.put_fact(fact_format, format_fact(DiskFormat(store).of_data(), true));
  return put && founds_cluster ? store.raise_format(key_row_format) : put;
}

StoreResult<void> DiskFormat::recover(Store& store) {
  const auto fact = DiskFormat(store).take_fact();
  return fact ? store.put_fact(fact_format, *fact) : StoreResult<void>();
}

// `on` spreads only to new nodes. So a node that was started with an empty directory and without
// --join does not upgrade the older members that connect to it.
void DiskFormat::note_peer(wire::KeyRows theirs) {
  if (key_rows_ == wire::KeyRows::undecided ||
      (theirs == wire::KeyRows::required && !mutant("upgrade_stays_local"))) {
    key_rows_ = theirs;
  }
}

std::optional<std::string> DiskFormat::take_fact() {
  std::string fact = format_fact(
      of_data_, key_rows_ == wire::KeyRows::undecided || key_rows_ == wire::KeyRows::on);
  if (fact == fact_) {
    return std::nullopt;
  }
  fact_ = fact;
  return fact;
}

}  // namespace starling::replica

#include "client/kvctl/backup/concurrent_values.h"

#include <chrono>
#include <map>
#include <random>
#include <utility>

#include "client/kvctl/backup/reading.h"
#include "client/kvctl/backup/snapshot_copy.h"
#include "crdt/deadline.h"
#include "crdt/run.h"
#include "wire/restore.h"

namespace starling::backup {
namespace {

// The epoch of writers whose entries a node takes from a client. Those of nodes are greater.
constexpr std::uint32_t salvaged_epoch = 1;

std::uint64_t random_number() {
  std::random_device device;
  return std::uint64_t{device()} << 32 | device();
}

std::uint64_t unix_ms() {
  return static_cast<std::uint64_t>(std::chrono::duration_cast<std::chrono::milliseconds>(
                                        std::chrono::system_clock::now().time_since_epoch())
                                        .count());
}

}  // namespace

void ConcurrentValues::keep(const ObjectRecord& record, CellKey cell,
                            std::vector<std::string> values, std::vector<std::string_view> items) {
  ObjectRecord one = record;
  one.items = std::move(items);
  taken_.push_back({bytes_of_record(one), std::move(cell), record.expires_ms, std::move(values)});
}

std::string ConcurrentValues::take(const ObjectRecord& record, std::string_view bytes) {
  const ObjectKey object{record.db, record.key};
  if (record.kind == RecordKind::mv_register && record.items.size() > 1) {
    keep(record, {object, {CellKind::mv_register, {}}}, {record.items.begin(), record.items.end()},
         record.items);
    return {};
  }
  if (record.kind != RecordKind::hash) {
    return std::string(bytes);
  }
  // Only fields of the cluster's own data have several texts, one after the other.
  ObjectRecord rest = record;
  rest.items.clear();
  for (std::size_t i = 0; i < record.items.size();) {
    std::vector<std::string> texts;
    const std::string_view name = record.items[i];
    const std::size_t first = i;
    for (; i < record.items.size() && record.items[i] == name; i += 3) {
      texts.emplace_back(record.items[i + 1]);
    }
    const std::vector<std::string_view> field(
        record.items.begin() + static_cast<std::ptrdiff_t>(first),
        record.items.begin() + static_cast<std::ptrdiff_t>(first + 3));
    if (texts.size() > 1) {
      keep(record, {object, {CellKind::hash_field, name}}, std::move(texts), field);
    } else {
      rest.items.insert(rest.items.end(), field.begin(), field.end());
    }
  }
  return rest.items.size() == record.items.size() ? std::string(bytes)
         : rest.items.empty()                     ? std::string()
                                                  : bytes_of_record(rest);
}

std::string ConcurrentValues::run_of(std::size_t writer, const Value& value) {
  if (writers_.size() <= writer) {
    writers_.push_back(
        {{random_number() | 1, salvaged_epoch, static_cast<std::uint32_t>(random_number())}, {}});
  }
  auto& [origin, stream] = writers_[writer];
  const ObjectType type = object_type(value.cell.cell.kind());
  Entry entry;
  entry.origin = origin;
  entry.first = stream.n + 1;
  entry.hlc = hlc_at(unix_ms());
  entry.deps.advance({origin, stream.n});
  const auto assign = [&](const CellName& name, Payload bytes) {
    entry.ops.push_back({{value.cell.object, name}, Assign{std::move(bytes)}});
  };
  assign({CellKind::header, std::string(1, static_cast<char>(type))}, {});
  assign(value.cell.cell, value.values[writer]);
  if (value.expires_ms > 0) {
    assign({CellKind::deadline, {}}, encode_deadline(value.expires_ms));
  }
  Run run;
  run.origin = origin;
  run.first = entry.first;
  run.last = entry.last();
  run.hash_before = stream.hash;
  run.deps_before = stream.deps;
  put_bytes(run.entries, encode_entry(entry, stream));
  std::string bytes;
  put_run(bytes, run);
  return bytes;
}

std::optional<cli::Failure> ConcurrentValues::restore() {
  for (const Value& value : std::exchange(taken_, {})) {
    const ObjectKey& object = value.cell.object;
    Command restore{CommandCode::restore,
                    object.db,
                    std::string(object.key.view()),
                    {value.record},
                    wire::restore_dry_run};
    auto missing = session_.client().call<std::int64_t>(restore);
    if (!missing && missing.error().code == ErrorCode::too_large) {
      continue;  // the dry run of the loader has named the key
    }
    const bool takes_all = missing && *missing > 1;
    if (takes_all) {
      restore.number = 0;
      missing = session_.client().call<std::int64_t>(std::move(restore));
    }
    if (!missing) {
      return failure_of(missing.error(), "restore", session_);
    }
    if (takes_all || *missing <= 0) {
      continue;
    }
    Command adopt{.code = CommandCode::adopt};
    for (std::size_t i = 0; i < value.values.size(); ++i) {
      adopt.args.push_back(run_of(i, value));
    }
    if (const auto adopted = session_.client().execute({std::move(adopt)}); !adopted) {
      return failure_of(adopted.error(), "restore", session_);
    }
  }
  return std::nullopt;
}

}  // namespace starling::backup

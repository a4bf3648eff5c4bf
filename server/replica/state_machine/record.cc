#include "server/replica/state_machine/record.h"

namespace starling::replica {
namespace {

constexpr std::uint8_t record_version = 0;
constexpr std::uint8_t raft_record_version = 1;

}  // namespace

void Record::begin_run(const Origin& origin, std::uint64_t first, const OriginStream& before) {
  constexpr std::size_t run_overhead = 64;
  const bool follows = !runs_.empty() && runs_.back().origin == origin &&
                       runs_.back().last + 1 == first &&
                       runs_.back().entries.size() < max_run_bytes;
  if (!follows) {
    Run run;
    run.origin = origin;
    run.first = first;
    run.hash_before = before.hash;
    run.deps_before = before.deps;
    runs_.push_back(std::move(run));
    bytes_ += run_overhead;
  }
}

void Record::add(std::uint64_t last, std::string_view entry) {
  Run& run = runs_.back();
  run.last = last;
  put_bytes(run.entries, entry);
  bytes_ += entry.size() + 2;
}

std::string Record::encode() const {
  std::string out;
  out.reserve(bytes_ + raft_.size() + 32);
  put_u8(out, raft_.empty() ? record_version : raft_record_version);
  if (!raft_.empty()) {
    put_bytes(out, raft_);
  }
  put_varint(out, runs_.size());
  for (const Run& run : runs_) {
    put_run(out, run);
  }
  return out;
}

std::optional<Record> Record::decode(std::string_view bytes) {
  ByteReader in(bytes);
  Record record;
  if (const std::uint8_t version = in.u8(); version == raft_record_version) {
    record.raft_ = in.bytes();
  } else if (version != record_version) {
    return std::nullopt;
  }
  for (std::uint64_t i = in.count(); i > 0 && in.ok(); --i) {
    record.runs_.push_back(read_run(in));
  }
  record.bytes_ = bytes.size();
  return in.complete() ? std::optional(std::move(record)) : std::nullopt;
}

}  // namespace starling::replica

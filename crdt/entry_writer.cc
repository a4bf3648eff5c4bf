// Entries to bytes.
#include <algorithm>
#include <string>
#include <string_view>
#include <variant>

#include "common/check.h"
#include "crdt/entry_format.h"
#include "crdt/types/total_codec.h"

namespace starling {
namespace {

bool deletes_expired(const Op& op) {
  const auto* kill = std::get_if<Kill>(&op.change);
  return kill != nullptr && kill->expired;
}

EntryOpCode code_of(const Change& change) {
  struct Visitor {
    EntryOpCode operator()(const Assign&) const { return EntryOpCode::assign; }
    EntryOpCode operator()(const Remove& r) const {
      return r.context ? EntryOpCode::remove_older : EntryOpCode::remove;
    }
    EntryOpCode operator()(const Increment&) const { return EntryOpCode::increment; }
    EntryOpCode operator()(const Reset&) const { return EntryOpCode::reset; }
    EntryOpCode operator()(const Kill&) const { return EntryOpCode::kill; }
    EntryOpCode operator()(const Seal&) const { return EntryOpCode::seal; }
  };
  return std::visit(Visitor{}, change);
}

// Writes entries of one origin with dictionary indexes in place of origins.
class EntryWriter {
 public:
  EntryWriter(const Origin& self, OriginStream& stream) : stream_(stream) {
    if (stream_.dictionary.empty()) {
      stream_.dictionary.push_back(self);
    }
    known_ = stream_.dictionary.size();
  }

  void write(const Entry& entry, std::string& out) { name_origins(out, write_fields(entry, out)); }

 private:
  // Writes everything except the origins that this entry names for the first time. Returns the
  // offset at which those belong.
  std::size_t write_fields(const Entry& entry, std::string& to) {
    const VersionVector seen = fresh_deps(entry);
    const bool expires = std::ranges::any_of(entry.ops, deletes_expired);
    const unsigned extensions =
        (expires ? 1U : 0U) + (entry.trace.empty() ? 0U : 1U) + (entry.is_blocking_pop ? 1U : 0U) +
        (entry.evicted_bytes > 0 ? 1U : 0U) + (entry.part_start > 0 ? 1U : 0U);
    ByteWriter out(to);
    put_u8(out, entry_version);
    put_u8(out, static_cast<std::uint8_t>((entry.op_id ? has_op_id : 0) |
                                          (extensions > 0 ? has_extensions : 0) |
                                          (seen.seals().empty() ? 0 : has_seals)));
    put_varint(out, entry.ops.size());
    put_be(out, entry.hlc);
    const std::size_t origins_at = out.size();
    put_varint(out, 0);
    put_dots(out, seen);
    if (!seen.seals().empty()) {
      put_seals(out, seen);
    }
    if (entry.op_id) {
      put_be(out, entry.op_id->session);
      put_varint(out, entry.op_id->sequence);
      put_bytes(out, entry.outcome);
    }
    if (extensions > 0) {
      put_varint(out, extensions);
      if (expires) {
        write_expired(out, entry.ops);
      }
      if (!entry.trace.empty()) {
        put_varint(out, trace_tag);
        put_bytes(out, entry.trace);
      }
      if (entry.is_blocking_pop) {
        put_varint(out, blocking_pop_tag);
        put_varint(out, 0);
      }
      if (entry.evicted_bytes > 0) {
        put_varint(out, eviction_tag);
        put_varint(out, varint_size(entry.evicted_bytes));
        put_varint(out, entry.evicted_bytes);
      }
      if (entry.part_start > 0) {
        put_varint(out, part_tag);
        put_varint(out, varint_size(entry.part_start));
        put_varint(out, entry.part_start);
      }
    }
    write_ops(out, entry);
    return origins_at;
  }

  // Inserts the newly named origins at `at`, before the fields that refer to them. Most entries
  // name none.
  void name_origins(std::string& out, std::size_t at) const {
    const std::size_t fresh = stream_.dictionary.size() - known_;
    if (fresh > 0) {
      std::string definitions;
      put_varint(definitions, fresh);
      for (std::size_t i = known_; i < stream_.dictionary.size(); ++i) {
        put_origin(definitions, stream_.dictionary[i]);
      }
      out.replace(at, 1, definitions);
    }
  }

  void put_index(ByteWriter& out, const Origin& origin) {
    auto it = std::ranges::find(stream_.dictionary, origin);
    if (it == stream_.dictionary.end()) {
      stream_.dictionary.push_back(origin);
      it = stream_.dictionary.end() - 1;
    }
    put_varint(out, static_cast<std::uint64_t>(it - stream_.dictionary.begin()));
  }

  void put_dots(ByteWriter& out, const VersionVector& vector) {
    put_varint(out, vector.components().size());
    for (const auto& c : vector.components()) {
      put_index(out, c.origin);
      put_varint(out, c.n);
    }
  }

  // The dependencies that changed since the previous entry of this origin. New seals are included:
  // they cover dots that had no component in any earlier entry, and a kill acts on those dots
  // (R1.6).
  VersionVector fresh_deps(const Entry& entry) {
    VersionVector changed;
    for (const auto& seal : entry.deps.seals()) {
      if (seal.epoch > stream_.deps.sealed_epoch(seal.node)) {
        changed.seal(seal.node, seal.epoch);
      }
    }
    // Both vectors are sorted and nearly equal, so few components need a search.
    auto before = stream_.deps.components();
    for (const auto& c : entry.deps.components()) {
      const bool is_next = !before.empty() && before.front().origin == c.origin;
      if (c.origin != entry.origin &&
          c.n != (is_next ? before.front().n : stream_.deps.at(c.origin))) {
        changed.advance({c.origin, c.n});
      }
      before = before.subspan(is_next ? 1 : 0);
    }
    if (!changed.empty()) {
      stream_.deps.join(changed);
    }
    return changed;
  }

  static void write_expired(ByteWriter& out, const std::vector<Op>& ops) {
    std::string numbers;
    for (std::size_t i = 0; i < ops.size(); ++i) {
      if (deletes_expired(ops[i])) {
        put_varint(numbers, i);
      }
    }
    put_varint(out, expired_tag);
    put_bytes(out, numbers);
  }

  void write_ops(ByteWriter& out, const Entry& entry) {
    const ObjectKey* previous = nullptr;
    for (const Op& op : entry.ops) {
      const bool same = previous != nullptr && *previous == op.key.object;
      put_u8(out, static_cast<std::uint8_t>(static_cast<std::uint8_t>(code_of(op.change)) |
                                            (same ? same_object : 0)));
      if (!same) {
        put_u8(out, op.key.object.db);
        put_bytes(out, op.key.object.key);
      }
      previous = &op.key.object;
      if (const auto* kill = std::get_if<Kill>(&op.change)) {
        put_u8(out, static_cast<std::uint8_t>(kill->level));
        continue;
      }
      if (const auto* seal = std::get_if<Seal>(&op.change)) {
        write_seal(out, *seal);
        continue;
      }
      put_u8(out, static_cast<std::uint8_t>(op.key.cell.kind()));
      put_bytes(out, op.key.cell.subkey());
      write_change(out, op.change);
    }
  }

  static void write_seal(ByteWriter& out, const Seal& seal) {
    put_be(out, seal.node);
    put_varint(out, seal.epoch);
    put_varint(out, seal.ends.size());
    for (const End& end : seal.ends) {
      put_be(out, end.origin.epoch);
      put_be(out, end.origin.nonce);
      put_varint(out, end.n);
      put_be(out, end.hash);
    }
  }

  void write_change(ByteWriter& out, const Change& change) {
    if (const auto* assign = std::get_if<Assign>(&change)) {
      put_bytes(out, assign->bytes);
    } else if (const auto* remove = std::get_if<Remove>(&change)) {
      if (remove->context) {
        put_dots(out, *remove->context);
        put_seals(out, *remove->context);
      }
    } else if (const auto* increment = std::get_if<Increment>(&change)) {
      put_varint(out, increment->life);
      put_total(out, increment->total);
      put_total(out, increment->delta);
    } else if (const auto* reset = std::get_if<Reset>(&change)) {
      put_varint(out, reset->observed.size());
      for (const ObservedTotal& seen : reset->observed) {
        put_index(out, seen.origin);
        put_varint(out, seen.life);
        put_varint(out, seen.n);
        put_total(out, seen.total);
      }
    }
  }

  OriginStream& stream_;
  std::size_t known_ = 0;
};

}  // namespace

void encode_entry(const Entry& entry, OriginStream& stream, std::string& out) {
  STARLING_CHECK(entry.first == stream.n + 1);
  const std::size_t begin = out.size();
  EntryWriter(entry.origin, stream).write(entry, out);
  move_behind(stream, entry, std::string_view(out).substr(begin));
}

std::string encode_entry(const Entry& entry, OriginStream& stream) {
  std::string bytes;
  encode_entry(entry, stream, bytes);
  return bytes;
}

}  // namespace starling

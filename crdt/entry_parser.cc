// Bytes to entries.
#include <algorithm>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "common/try.h"
#include "crdt/entry_format.h"
#include "crdt/types/total_codec.h"

namespace starling {
namespace {

struct Header {
  std::uint8_t flags = 0;
  std::uint64_t op_count = 0;
  Hlc hlc = 0;
};

std::expected<Header, EntryError> read_header(ByteReader& in) {
  const std::uint8_t version = in.u8();
  Header header;
  header.flags = in.u8();
  header.op_count = in.count();
  header.hlc = in.be<std::uint64_t>();
  if (!in.ok()) {
    return std::unexpected(EntryError::damaged);
  }
  if (version != entry_version) {
    return std::unexpected(EntryError::unsupported_version);
  }
  if ((header.flags & ~(has_op_id | has_extensions | has_seals)) != 0) {
    return std::unexpected(EntryError::unknown_critical);
  }
  if (header.op_count == 0 || header.op_count > max_ops_per_entry) {
    return std::unexpected(EntryError::damaged);
  }
  return header;
}

// Decodes one entry with the stream just before it. The stream does not change.
class EntryParser {
 public:
  // The dictionary of `stream` is that before the entry, a later one, or none of its origin.
  enum class Dictionary : std::uint8_t { exact, grown, unknown };

  EntryParser(std::string_view bytes, const Origin& origin, const OriginStream& stream,
              Dictionary dictionary = Dictionary::exact)
      : in_(bytes), origin_(origin), stream_(stream), dictionary_(dictionary) {
    if (stream.dictionary.empty()) {
      defined_.push_back(origin);
      used_ = 1;
    }
  }

  std::expected<ParsedEntry, EntryError> parse() {
    ParsedEntry parsed = begin_parsing(origin_, stream_);
    TRY(parse_into(parsed));
    return parsed;
  }

  // `parsed` has the origin and the dependencies of the stream. All else is replaced.
  std::expected<void, EntryError> parse_into(ParsedEntry& parsed) {
    const auto header = TRY(read_header(in_));
    Entry& entry = parsed.entry;
    entry.first = stream_.n + 1;
    entry.hlc = header.hlc;
    for (std::uint64_t defines = in_.count(); defines > 0 && in_.ok(); --defines) {
      defined_.push_back(read_origin(in_));
    }
    if (header.op_count > UINT64_MAX - stream_.n) {
      in_.fail();
    }
    read_deps(header, parsed);
    entry.op_id.reset();
    entry.outcome.clear();
    if ((header.flags & has_op_id) != 0) {
      entry.op_id.emplace();
      entry.op_id->session = in_.be<std::uint64_t>();
      entry.op_id->sequence = in_.varint();
      entry.outcome = in_.bytes();
    }
    if ((header.flags & has_extensions) != 0 && !read_extensions()) {
      return std::unexpected(in_.ok() ? EntryError::unknown_critical : EntryError::damaged);
    }
    entry.ops.clear();
    entry.ops.reserve(static_cast<std::size_t>(header.op_count));
    for (std::uint64_t i = 0; i < header.op_count && in_.ok(); ++i) {
      const Op* const previous = i == 0 ? nullptr : &entry.ops.back();
      read_op(previous, entry.ops.emplace_back());
      if (!possible(entry, entry.ops.back().change, entry.dot(static_cast<std::size_t>(i))) &&
          dictionary_ != Dictionary::unknown) {
        in_.fail();
      }
    }
    mark_expired(entry.ops);
    entry.is_blocking_pop = is_blocking_pop_;
    entry.evicted_bytes = evicted_bytes_;
    entry.part_start = part_start_;
    entry.trace.clear();
    if (!trace_.empty()) {
      entry.trace = trace_;
    }
    if (unknown_op_) {
      return std::unexpected(EntryError::unknown_critical);
    }
    const bool all_used = used_ == defined_.size() || (header.flags & has_extensions) != 0 ||
                          dictionary_ != Dictionary::exact;
    const bool seal_alone =
        header.op_count == 1 || !std::ranges::any_of(entry.ops, [](const Op& op) {
          return std::holds_alternative<Seal>(op.change);
        });
    if (!in_.complete() || !all_used || !seal_alone) {
      return std::unexpected(EntryError::damaged);
    }
    parsed.defined = std::move(defined_);
    return {};
  }

 private:
  void read_deps(const Header& header, ParsedEntry& parsed) {
    VersionVector& fresh = parsed.fresh_deps;
    fresh.clear();
    read_dots(fresh);
    if ((header.flags & has_seals) != 0) {
      fresh = with_seals(fresh);
      if (fresh.seals().empty()) {
        in_.fail();
      }
    }
    if (!fresh.empty() && dictionary_ != Dictionary::unknown) {
      // An entry depends on exactly the earlier ops of its own origin, so it does not list that
      // origin.
      if (fresh.covers({origin_, 1}) || !adds_to(stream_.deps, fresh)) {
        in_.fail();
      }
      parsed.entry.deps.join(fresh);
    }
    parsed.entry.deps.advance({origin_, stream_.n});
  }

  Origin indexed_origin() {
    const std::uint64_t index = in_.varint();
    const std::size_t known = stream_.dictionary.size();
    if (index < known) {
      return stream_.dictionary[static_cast<std::size_t>(index)];
    }
    if (dictionary_ == Dictionary::unknown) {
      return {};
    }
    // New origins are defined in the order of their first use.
    if (index - known < defined_.size() && index - known <= used_) {
      used_ = std::max(used_, static_cast<std::size_t>(index - known) + 1);
      return defined_[static_cast<std::size_t>(index - known)];
    }
    in_.fail();
    return {};
  }

  void read_dots(VersionVector& vector) {
    for (std::uint64_t i = in_.count(); i > 0 && in_.ok(); --i) {
      const Origin origin = indexed_origin();
      const std::uint64_t n = in_.varint();
      if (dictionary_ != Dictionary::unknown && !vector.append({origin, n})) {
        in_.fail();
      }
    }
  }

  // Returns `components` with the seals that follow in the input. No seal may cover a component.
  VersionVector with_seals(const VersionVector& components) {
    VersionVector vector;
    read_seals(in_, vector);
    for (const auto& c : components.components()) {
      if (!vector.append({c.origin, c.n})) {
        in_.fail();
      }
    }
    return vector;
  }

  static bool adds_to(const VersionVector& before, const VersionVector& changed) {
    return std::ranges::none_of(changed.components(),
                                [&](const auto& c) { return before.covers({c.origin, c.n}); }) &&
           std::ranges::all_of(changed.seals(), [&](const auto& seal) {
             return seal.epoch > before.sealed_epoch(seal.node);
           });
  }

  // False for ops that no correct node writes: a reset or seal of ops that the entry had not seen,
  // a seal of the writer itself, or a life that begins with a later op.
  static bool possible(const Entry& entry, const Change& change, const Dot& dot) {
    if (const auto* increment = std::get_if<Increment>(&change)) {
      return increment->life <= dot.n;
    }
    if (const auto* reset = std::get_if<Reset>(&change)) {
      return std::ranges::all_of(reset->observed, [&](const ObservedTotal& seen) {
        return seen.origin == dot.origin ? seen.n < dot.n
                                         : entry.deps.covers({seen.origin, seen.n});
      });
    }
    if (const auto* seal = std::get_if<Seal>(&change)) {
      const bool alive = dot.origin.node == seal->node && dot.origin.epoch <= seal->epoch;
      return !alive && std::ranges::all_of(seal->ends, [&](const End& end) {
        return entry.deps.at(end.origin) == end.n;
      });
    }
    return true;
  }

  // Extensions are pairs (tag, bytes). An odd tag is critical: a node that does not know it must
  // reject the entry.
  bool read_extensions() {
    for (std::uint64_t i = in_.count(); i > 0 && in_.ok(); --i) {
      const std::uint64_t tag = in_.varint();
      const std::string_view bytes = in_.bytes();
      if (tag == expired_tag) {
        expired_ = bytes;
      } else if (tag == trace_tag) {
        trace_ = bytes;
      } else if (tag == blocking_pop_tag) {
        is_blocking_pop_ = true;
      } else if (tag == eviction_tag) {
        evicted_bytes_ = ByteReader(bytes).varint();
      } else if (tag == part_tag) {
        part_start_ = static_cast<std::uint32_t>(ByteReader(bytes).varint());
      } else if ((tag & 1) != 0) {
        return false;
      }
    }
    return in_.ok();
  }

  // Numbers that fit no op are ignored: they decide only the name of a notification.
  void mark_expired(std::vector<Op>& ops) const {
    ByteReader numbers(expired_);
    while (numbers.ok() && !numbers.at_end()) {
      const std::uint64_t op = numbers.varint();
      if (numbers.ok() && op < ops.size()) {
        if (auto* kill = std::get_if<Kill>(&ops[static_cast<std::size_t>(op)].change)) {
          kill->expired = true;
        }
      }
    }
  }

  void read_op(const Op* previous, Op& op) {
    const std::uint8_t head = in_.u8();
    if ((head & same_object) != 0) {
      if (previous == nullptr) {
        in_.fail();
        return;
      }
      op.key.object = previous->key.object;
    } else {
      op.key.object.db = in_.u8();
      op.key.object.key = in_.bytes();
      if (op.key.object.key.size() > max_key_size ||
          (previous != nullptr && op.key.object == previous->key.object)) {
        in_.fail();
      }
    }
    const auto code = static_cast<EntryOpCode>(head & op_code_mask);
    if ((head & ~(op_code_mask | same_object)) != 0 || code > EntryOpCode::seal) {
      unknown_op_ = in_.ok();
      in_.fail();
      return;
    }
    if (code == EntryOpCode::kill) {
      const std::uint8_t level = in_.u8();
      if (level > static_cast<std::uint8_t>(ScopeLevel::group)) {
        in_.fail();
      }
      op.change = Kill{static_cast<ScopeLevel>(level)};
      return;
    }
    if (code == EntryOpCode::seal) {
      op.change = seal();
      return;
    }
    const std::uint8_t kind = in_.u8();
    const std::string_view subkey = in_.bytes();
    if (in_.ok() && !is_known_kind(kind)) {
      unknown_op_ = true;
      in_.fail();
      return;
    }
    op.key.cell = CellName(static_cast<CellKind>(kind), subkey);
    op.change = change(code);
    const bool wants_totals = code == EntryOpCode::increment || code == EntryOpCode::reset;
    if (in_.ok() && wants_totals != is_totals(op.key.cell.kind())) {
      in_.fail();
    }
  }

  // Ends must be sorted; otherwise one seal would have two encodings.
  Seal seal() {
    Seal seal;
    seal.node = in_.be<std::uint64_t>();
    const std::uint64_t epoch = in_.varint();
    if (epoch == 0 || epoch > UINT32_MAX) {
      in_.fail();
    }
    seal.epoch = static_cast<std::uint32_t>(epoch);
    for (std::uint64_t i = in_.count(); i > 0 && in_.ok(); --i) {
      End end;
      end.origin.node = seal.node;
      end.origin.epoch = in_.be<std::uint32_t>();
      end.origin.nonce = in_.be<std::uint32_t>();
      end.n = in_.varint();
      end.hash = in_.be<std::uint64_t>();
      if (end.n == 0 || end.origin.epoch > seal.epoch ||
          (!seal.ends.empty() && !(seal.ends.back().origin < end.origin))) {
        in_.fail();
      }
      seal.ends.push_back(end);
    }
    return seal;
  }

  Change change(EntryOpCode code) {
    switch (code) {
      case EntryOpCode::assign:
        return Assign{in_.bytes()};
      case EntryOpCode::remove:
        return Remove{};
      case EntryOpCode::remove_older: {
        VersionVector dots;
        read_dots(dots);
        return Remove{with_seals(dots)};
      }
      case EntryOpCode::increment: {
        Increment increment;
        increment.life = in_.varint();
        increment.total = read_total(in_);
        increment.delta = read_total(in_);
        if (increment.life == 0) {
          in_.fail();
        }
        return increment;
      }
      case EntryOpCode::reset: {
        Reset reset;
        for (std::uint64_t i = in_.count(); i > 0 && in_.ok(); --i) {
          ObservedTotal seen;
          seen.origin = indexed_origin();
          seen.life = in_.varint();
          seen.n = in_.varint();
          seen.total = read_total(in_);
          if (seen.life == 0 || seen.n < seen.life) {
            in_.fail();
          }
          reset.observed.push_back(seen);
        }
        return reset;
      }
      case EntryOpCode::kill:
      case EntryOpCode::seal:
        break;  // read by `read_op`, because they belong to no cell
    }
    return Kill{};
  }

  ByteReader in_;
  std::string_view expired_;  // the extensions with these tags
  std::string_view trace_;
  Origin origin_;
  const OriginStream& stream_;
  std::vector<Origin> defined_;
  std::size_t used_ = 0;  // number of origins in `defined_` that were used so far
  std::uint64_t evicted_bytes_ = 0;
  std::uint32_t part_start_ = 0;
  bool is_blocking_pop_ = false;
  bool unknown_op_ = false;
  Dictionary dictionary_;
};

}  // namespace

std::expected<ParsedEntry, EntryError> parse_entry(std::string_view bytes, const Origin& origin,
                                                   const OriginStream& stream) {
  return EntryParser(bytes, origin, stream).parse();
}

ParsedEntry begin_parsing(const Origin& origin, const OriginStream& stream) {
  ParsedEntry parsed;
  parsed.entry.origin = origin;
  parsed.entry.deps = stream.deps;
  return parsed;
}

std::expected<void, EntryError> parse_next_entry(std::string_view bytes, const OriginStream& stream,
                                                 ParsedEntry& parsed) {
  return EntryParser(bytes, parsed.entry.origin, stream).parse_into(parsed);
}

void advance_stream(OriginStream& stream, const ParsedEntry& parsed, std::string_view bytes) {
  stream.deps.join(parsed.fresh_deps);
  stream.dictionary.insert(stream.dictionary.end(), parsed.defined.begin(), parsed.defined.end());
  move_behind(stream, parsed.entry, bytes);
}

std::expected<Entry, EntryError> decode_entry(std::string_view bytes, const Origin& origin,
                                              OriginStream& stream) {
  auto parsed = TRY(parse_entry(bytes, origin, stream));
  advance_stream(stream, parsed, bytes);
  return std::move(parsed.entry);
}

std::expected<Entry, EntryError> decode_past_entry(std::string_view bytes, const Origin& origin,
                                                   OriginStream& before) {
  auto parsed = TRY(EntryParser(bytes, origin, before, EntryParser::Dictionary::grown).parse());
  parsed.defined.clear();
  advance_stream(before, parsed, bytes);
  return std::move(parsed.entry);
}

std::expected<std::vector<Op>, EntryError> decode_changes(std::string_view bytes) {
  auto entry = TRY(decode_without_stream(bytes));
  return std::move(entry.ops);
}

std::expected<Entry, EntryError> decode_without_stream(std::string_view bytes) {
  const OriginStream none;
  auto parsed = TRY(EntryParser(bytes, {}, none, EntryParser::Dictionary::unknown).parse());
  return std::move(parsed.entry);
}

std::expected<std::uint64_t, EntryError> entry_op_count(std::string_view bytes) {
  ByteReader in(bytes);
  const auto header = TRY(read_header(in));
  return header.op_count;
}

std::optional<EntryTarget> entry_target(std::string_view bytes) {
  ByteReader in(bytes);
  const auto header = read_header(in);
  if (!header || (header->flags & ~has_op_id) != 0 || in.count() != 0) {
    return std::nullopt;  // seals, extensions or new origins
  }
  for (std::uint64_t deps = in.count(); deps > 0 && in.ok(); --deps) {
    in.varint();  // origin
    in.varint();  // n
  }
  if ((header->flags & has_op_id) != 0) {
    in.be<std::uint64_t>();  // session
    in.varint();             // sequence
    in.bytes();              // outcome
  }
  const auto code = static_cast<EntryOpCode>(in.u8());
  EntryTarget target{.db = in.u8(), .key = in.bytes(), .element = {}};
  if (code != EntryOpCode::kill && has_place(static_cast<CellKind>(in.u8()))) {
    target.element = in.bytes();
  }
  return in.ok() && code != EntryOpCode::seal ? std::optional(target) : std::nullopt;
}

}  // namespace starling

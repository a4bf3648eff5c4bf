// Commands on the bits of a string. SETBIT writes one chunk of a bitmap; the other commands write
// the whole string (merge-rules.md).
#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>
#include <cstring>
#include <functional>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "crdt/types/string.h"
#include "server/replica/objects/types/bitmap.h"
#include "server/replica/objects/types/counted_register.h"
#include "server/resp/commands/families.h"

namespace starling::resp {
namespace {

using replica::CountedRegister;
using replica::Object;

// Bit 0 is the highest bit of the first byte. Bits behind the end are 0.
// A string may have megabytes, so it is copied only for a change. Until then it is a view that is
// valid until the next read of the transaction.
class Bits {
 public:
  explicit Bits(const Object& object) : stored_(CountedRegister::plain_text(object)) {
    if (!stored_ && object.exists()) {
      copy_ = CountedRegister::string(object).text().value_or("");
    }
  }

  // Only up to `max` bytes from byte `first` on, which becomes byte 0.
  Bits(const Object& object, std::size_t first, std::size_t max) {
    if (object.is_bitmap()) {
      copy_ = replica::read_bitmap(object, first, max);
      return;
    }
    *this = Bits(object);
    const std::string_view part = bytes().substr(std::min(first, bytes().size()), max);
    if (stored_) {
      stored_ = part;
    } else {
      copy_ = part;
    }
  }

  [[nodiscard]] std::string_view bytes() const { return stored_ ? *stored_ : copy_.view(); }
  [[nodiscard]] std::uint64_t size() const { return std::uint64_t{bytes().size()} * 8; }
  [[nodiscard]] bool at(std::uint64_t i) const {
    return i < size() && ((byte(i / 8) >> (7 - i % 8)) & 1U) != 0;
  }
  [[nodiscard]] unsigned byte(std::uint64_t i) const {
    return i < bytes().size() ? static_cast<unsigned char>(bytes()[i]) : 0;
  }
  // The 64 bits from bit `i` on, in any order. Requires that they exist, and begin at a byte.
  [[nodiscard]] std::uint64_t word(std::int64_t i) const {
    std::uint64_t bits = 0;
    std::memcpy(&bits, bytes().data() + i / 8, sizeof bits);
    return bits;
  }

  // `i` must not be behind the end.
  void set(std::uint64_t i, bool on) {
    const unsigned mask = 1U << (7 - i % 8);
    const unsigned before = byte(i / 8);
    own().data()[i / 8] = static_cast<char>(on ? before | mask : before & ~mask);
  }
  void grow_to_hold(std::uint64_t last) {
    if (stored_ || last >= size()) {
      copy_ = Payload::with_padding(bytes(), last / 8 + 1);
      stored_.reset();
    }
  }
  // Ends the view.
  Payload& own() {
    if (stored_) {
      copy_ = *std::exchange(stored_, std::nullopt);
    }
    return copy_;
  }

 private:
  std::optional<std::string_view> stored_;
  Payload copy_;
};

std::size_t string_size(const Object& object) {
  return object.is_bitmap() ? replica::bitmap_size(object) : Bits(object).bytes().size();
}

void store_bits(Object& object, Bits bits) {
  CountedRegister::rewrite_string(object, std::move(bits.own()));
}

// Reads a bit offset. In BITFIELD "#2" means two fields of `field_bits` bits.
std::optional<std::uint64_t> bit_offset(const Call& call, std::string_view text,
                                        unsigned field_bits = 0) {
  const bool in_fields = field_bits > 0 && text.starts_with('#');
  const auto number = parse_integer(in_fields ? text.substr(1) : text);
  constexpr std::int64_t end = std::int64_t{1} << 32;  // the longest string in Redis has 512 MiB
  const std::int64_t each = in_fields ? field_bits : 1;
  if (!number || *number < 0 || *number >= end || *number * each >= end) {
    call.reply.error("ERR bit offset is not an integer or out of range");
    return std::nullopt;
  }
  return static_cast<std::uint64_t>(*number * each);
}

// ---------------------------------------------------------------- single bits

// Returns the old bit. As in Redis, a bit that has this value already is no write.
bool set_plain_bit(Object& object, std::uint64_t offset, bool on) {
  Bits bits(object);
  const bool before = bits.at(offset);
  if (before == on && offset < bits.size()) {
    return before;
  }
  if (replica::may_become_bitmap(object, bits.bytes().size())) {
    return replica::set_bitmap_bit(object, offset, on);
  }
  bits.grow_to_hold(offset);
  bits.set(offset, on);
  store_bits(object, std::move(bits));
  return before;
}

void set_bit(Call& call) {
  const auto offset = bit_offset(call, call[2]);
  if (!offset) {
    return;
  }
  if (call[3] != "0" && call[3] != "1") {
    call.reply.error("ERR bit is not an integer or out of range");
    return;
  }
  auto object = call.object(call[1], ObjectType::string);
  if (!object || !call.value_fits(*offset / 8 + 1)) {
    return;
  }
  const bool on = call[3] == "1";
  const bool before = object->is_bitmap() ? replica::set_bitmap_bit(*object, *offset, on)
                                          : set_plain_bit(*object, *offset, on);
  call.notify(*object, EventClass::string, "setbit");
  call.reply.integer(before ? 1 : 0);
}

void get_bit(Call& call) {
  const auto offset = bit_offset(call, call[2]);
  const auto object = offset ? call.object(call[1], ObjectType::string) : std::nullopt;
  if (object) {
    const bool on =
        object->is_bitmap() ? replica::bitmap_bit(*object, *offset) : Bits(*object).at(*offset);
    call.reply.integer(on ? 1 : 0);
  }
}

// ---------------------------------------------------------------- ranges

// A range of bits. `first` and `end` count from byte `base` on; `end` is not included.
struct BitRange {
  std::int64_t base = 0;
  std::int64_t first = 0;
  std::int64_t end = 0;

  [[nodiscard]] Bits read(const Object& object) const {
    return {object, static_cast<std::size_t>(base), static_cast<std::size_t>((end + 7) / 8)};
  }
  // `bits` may be shorter than the range after a failed read.
  [[nodiscard]] bool has_word_at(std::int64_t i, const Bits& bits) const {
    return i % 8 == 0 && std::min(end, static_cast<std::int64_t>(bits.size())) - i >= 64;
  }
};

// Reads "[start [end [BYTE|BIT]]]" from argument `at` on. If it is invalid, answers the error and
// returns nullopt.
std::optional<BitRange> bit_range(const Call& call, std::size_t at, std::size_t bytes) {
  const auto start = call.size() > at ? call.integer(at) : std::optional<std::int64_t>(0);
  if (!start) {
    return std::nullopt;
  }
  const bool in_bits = call.size() > at + 2 && is_word(call[at + 2], "BIT");
  if (call.size() > at + 3 ||
      (call.size() > at + 2 && !in_bits && !is_word(call[at + 2], "BYTE"))) {
    call.syntax_error();
    return std::nullopt;
  }
  const auto last = call.size() > at + 1 ? call.integer(at + 1) : std::optional<std::int64_t>(-1);
  if (!last) {
    return std::nullopt;
  }
  const auto size = static_cast<std::int64_t>(in_bits ? bytes * 8 : bytes);
  const auto from_start = [&](std::int64_t i) {
    return std::max<std::int64_t>(i < 0 ? size + i : i, 0);
  };
  const std::int64_t first = from_start(*start);
  const std::int64_t end = std::min(from_start(*last), size - 1) + 1;
  const std::int64_t unit = in_bits ? 1 : 8;
  const std::int64_t base = std::min(first, size) * unit / 8;
  return first < end ? BitRange{base, first * unit - base * 8, end * unit - base * 8} : BitRange{};
}

void bitcount(Call& call) {
  const auto object = call.object(call[1], ObjectType::string);
  if (!object) {
    return;
  }
  if (!object->exists()) {
    call.reply.integer(0);
    return;
  }
  if (call.size() == 3 || call.size() > 5) {
    call.syntax_error();
    return;
  }
  if (call.size() > 3) {
    const auto start = call.integer(2);
    const auto last = start ? call.integer(3) : std::nullopt;
    if (!last) {
      return;
    }
    if (*start < 0 && *last < 0 && *start > *last) {
      call.reply.integer(0);  // Redis answers 0 without a look at the string
      return;
    }
  }
  const auto range = bit_range(call, 2, string_size(*object));
  if (!range) {
    return;
  }
  const Bits bits = range->read(*object);
  std::int64_t count = 0;
  for (std::int64_t i = range->first; i < range->end;) {
    if (range->has_word_at(i, bits)) {
      count += std::popcount(bits.word(i));
      i += 64;
    } else {
      count += bits.at(static_cast<std::uint64_t>(i)) ? 1 : 0;
      ++i;
    }
  }
  call.reply.integer(count);
}

std::optional<std::int64_t> first_bit(const Object& object, const BitRange& range, bool value) {
  const Bits bits = range.read(object);
  const std::uint64_t nothing = value ? 0 : ~std::uint64_t{0};
  for (std::int64_t i = range.first; i < range.end;) {
    if (range.has_word_at(i, bits) && bits.word(i) == nothing) {
      i += 64;
    } else if (bits.at(static_cast<std::uint64_t>(i)) == value) {
      return range.base * 8 + i;
    } else {
      ++i;
    }
  }
  return std::nullopt;
}

void bitpos(Call& call) {
  const auto wanted = call.integer(2);
  if (!wanted) {
    return;
  }
  if (*wanted != 0 && *wanted != 1) {
    call.reply.error("ERR The bit argument must be 1 or 0.");
    return;
  }
  const auto object = call.object(call[1], ObjectType::string);
  if (!object) {
    return;
  }
  if (!object->exists()) {
    call.reply.integer(*wanted == 1 ? -1 : 0);
    return;
  }
  const auto range = bit_range(call, 3, string_size(*object));
  if (!range) {
    return;
  }
  // A bitmap is read in growing parts, because the bit is often near the start.
  constexpr std::int64_t min_bits = 1024;
  for (std::int64_t done = 0; done < range->end && !call.tx->error();) {
    const std::int64_t end = std::min(range->end, 2 * done + min_bits);
    BitRange part = *range;
    part.base += done / 8;
    part.first = std::max<std::int64_t>(range->first - done, 0);
    part.end = end - std::exchange(done, end);
    if (const auto found = first_bit(*object, part, *wanted == 1)) {
      call.reply.integer(*found);
      return;
    }
  }
  // Without a given end the string counts as continued with zeros.
  const bool zeros_follow = *wanted == 0 && call.size() < 5 && range->first < range->end;
  call.reply.integer(zeros_follow ? range->base * 8 + range->end : -1);
}

// ---------------------------------------------------------------- BITOP

// Sets each bit of `result` to `operation` of it and that of `other`. The shorter string counts as
// continued with zeros.
template <typename Operation>
void combine_bits(std::string& result, std::string_view other, const Operation& operation) {
  result.resize(std::max(result.size(), other.size()), '\0');
  char* const bytes = result.data();
  const auto change = [&]<typename Word>(std::size_t i, Word others) {
    Word own = 0;
    std::memcpy(&own, bytes + i, sizeof own);
    own = static_cast<Word>(operation(own, others));
    std::memcpy(bytes + i, &own, sizeof own);
  };
  std::size_t i = 0;
  for (std::uint64_t word = 0; i + sizeof word <= other.size(); i += sizeof word) {
    std::memcpy(&word, other.data() + i, sizeof word);
    change(i, word);
  }
  for (; i < other.size(); ++i) {
    change(i, other[i]);
  }
  for (; i + sizeof(std::uint64_t) <= result.size(); i += sizeof(std::uint64_t)) {
    change(i, std::uint64_t{0});
  }
  for (; i < result.size(); ++i) {
    change(i, '\0');
  }
}

// The last three (DIFF, DIFF1, ANDOR) relate the first source to the union of the others.
enum class BitOperation : std::uint8_t {
  all,
  any,
  odd,
  inverse,
  one,
  only_first,
  only_others,
  both
};

std::optional<BitOperation> bit_operation(const Call& call) {
  using enum BitOperation;
  constexpr auto names =
      std::to_array<std::pair<const char*, BitOperation>>({{"AND", all},
                                                           {"OR", any},
                                                           {"XOR", odd},
                                                           {"NOT", inverse},
                                                           {"ONE", one},
                                                           {"DIFF", only_first},
                                                           {"DIFF1", only_others},
                                                           {"ANDOR", both}});
  const auto* entry =
      std::ranges::find_if(names, [&](const auto& name) { return is_word(call[1], name.first); });
  if (entry == names.end()) {
    call.syntax_error();
  } else if (entry->second == inverse && call.size() != 4) {
    call.reply.error("ERR BITOP NOT must be called with a single source key.");
  } else if (entry->second >= only_first && call.size() < 5) {
    call.reply.error("ERR BITOP " + std::string(entry->first) +
                     " must be called with at least two source keys.");
  } else {
    return entry->second;
  }
  return std::nullopt;
}

class BitCombination {
 public:
  BitCombination(BitOperation operation, std::string first)
      : operation_(operation), result_(std::move(first)) {}

  void add(std::string_view source) {
    using enum BitOperation;
    if (operation_ == one) {
      std::string twice = result_;
      combine_bits(twice, source, std::bit_and());
      combine_bits(aside_, twice, std::bit_or());
    }
    if (operation_ == all) {
      combine_bits(result_, source, std::bit_and());
    } else if (operation_ == odd) {
      combine_bits(result_, source, std::bit_xor());
    } else {
      combine_bits(operation_ >= only_first ? aside_ : result_, source, std::bit_or());
    }
  }

  std::string finish() && {
    using enum BitOperation;
    if (operation_ == inverse) {
      combine_bits(result_, {}, [](auto bits, auto) { return ~bits; });
    } else if (operation_ == one || operation_ == only_first) {
      combine_bits(result_, aside_, [](auto bits, auto others) { return bits & ~others; });
    } else if (operation_ == only_others) {
      combine_bits(result_, aside_, [](auto bits, auto others) { return ~bits & others; });
    } else if (operation_ == both) {
      combine_bits(result_, aside_, std::bit_and());
    }
    return std::move(result_);
  }

 private:
  BitOperation operation_;
  std::string result_;
  std::string aside_;  // the union of the later sources; for ONE the bits that several have
};

void bitop(Call& call) {
  const auto operation = bit_operation(call);
  if (!operation) {
    return;
  }
  std::optional<BitCombination> combination;
  for (std::size_t i = 3; i < call.size(); ++i) {
    const auto object = call.object(call[i], ObjectType::string);
    if (!object) {
      return;
    }
    call.notify_if_missing(*object);
    const Bits source(*object);
    if (combination) {
      combination->add(source.bytes());
    } else {
      combination.emplace(*operation, std::string(source.bytes()));
    }
  }
  const std::string result = combination ? std::move(*combination).finish() : std::string();
  const std::size_t longest = result.size();
  Object target = call.object(call[2]);
  if (longest == 0) {
    call.erase(target);
  } else {
    target.clear_for(ObjectType::string);
    CountedRegister::assign_string(target, result);
    call.notify(target, EventClass::string, "set");
  }
  call.reply.integer(static_cast<std::int64_t>(longest));
}

// ---------------------------------------------------------------- BITFIELD

enum class Overflow : std::uint8_t { wrap, saturate, fail };

// An integer field of 1 to 64 bits at a bit offset.
struct Field {
  enum class Do : std::uint8_t { get, set, add };
  Do what = Do::get;
  bool is_signed = false;
  unsigned bits = 0;
  std::uint64_t offset = 0;
  std::int64_t operand = 0;
  Overflow overflow = Overflow::wrap;

  [[nodiscard]] Int128 lowest() const { return is_signed ? -(Int128{1} << (bits - 1)) : 0; }
  [[nodiscard]] Int128 greatest() const { return (Int128{1} << (is_signed ? bits - 1 : bits)) - 1; }
  [[nodiscard]] Int128 read(const Bits& from) const {
    Int128 value = 0;
    for (unsigned i = 0; i < bits; ++i) {
      value = value * 2 + (from.at(offset + i) ? 1 : 0);
    }
    return value > greatest() ? value - (Int128{1} << bits) : value;
  }
  void write(Bits& to, Int128 value) const {
    for (unsigned i = 0; i < bits; ++i) {
      to.set(offset + i, ((value >> (bits - 1 - i)) & 1) != 0);
    }
  }
  // The value that SET writes. As in Redis, an unsigned field takes a negative number as a large
  // one. With OVERFLOW SAT a signed field saturates upwards if the number lies too far below it for
  // a distance of 64 bits.
  [[nodiscard]] Int128 value_to_set() const {
    if (!is_signed) {
      return static_cast<std::uint64_t>(operand);
    }
    const bool far_below =
        bits < 64 && greatest() - operand > std::numeric_limits<std::int64_t>::max();
    return far_below && overflow == Overflow::saturate ? greatest() + 1 : Int128{operand};
  }
  // Applies the overflow rule to a value; nullopt if the rule is FAIL and the value does not fit.
  [[nodiscard]] std::optional<Int128> apply_overflow(Int128 value) const {
    if (value >= lowest() && value <= greatest()) {
      return value;
    }
    switch (overflow) {
      case Overflow::fail:
        return std::nullopt;
      case Overflow::saturate:
        return value < lowest() ? lowest() : greatest();
      case Overflow::wrap:
        break;
    }
    const Int128 wrapped = value & ((Int128{1} << bits) - 1);
    return wrapped > greatest() ? wrapped - (Int128{1} << bits) : wrapped;
  }
};

// Reads a field type such as "u8" or "i64".
bool read_type(const Call& call, std::string_view text, Field& field) {
  const auto bits = text.empty() ? std::nullopt : parse_integer(text.substr(1));
  field.is_signed = text.starts_with('i');
  if (!bits || (!field.is_signed && !text.starts_with('u')) || *bits < 1 ||
      *bits > (field.is_signed ? 64 : 63)) {
    call.reply.error(
        "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but "
        "i64 is.");
    return false;
  }
  field.bits = static_cast<unsigned>(*bits);
  return true;
}

std::optional<std::vector<Field>> read_fields(const Call& call) {
  std::vector<Field> fields;
  Overflow overflow = Overflow::wrap;
  for (std::size_t i = 2; i < call.size();) {
    const std::size_t left = call.size() - i - 1;
    if (is_word(call[i], "OVERFLOW") && left >= 1) {
      const std::string_view how = call[i + 1];
      if (!is_word(how, "WRAP") && !is_word(how, "SAT") && !is_word(how, "FAIL")) {
        call.reply.error("ERR Invalid OVERFLOW type specified");
        return std::nullopt;
      }
      overflow = is_word(how, "WRAP")  ? Overflow::wrap
                 : is_word(how, "SAT") ? Overflow::saturate
                                       : Overflow::fail;
      i += 2;
      continue;
    }
    Field field;
    field.overflow = overflow;
    field.what = is_word(call[i], "SET")      ? Field::Do::set
                 : is_word(call[i], "INCRBY") ? Field::Do::add
                                              : Field::Do::get;
    const bool reads = field.what == Field::Do::get;
    if ((reads && !is_word(call[i], "GET")) || left < (reads ? 2 : 3)) {
      call.syntax_error();
      return std::nullopt;
    }
    if (!read_type(call, call[i + 1], field)) {
      return std::nullopt;
    }
    const auto offset = bit_offset(call, call[i + 2], field.bits);
    const auto operand = !offset ? std::nullopt
                         : reads ? std::optional<std::int64_t>(0)
                                 : call.integer(i + 3);
    if (!operand) {
      return std::nullopt;
    }
    field.offset = *offset;
    field.operand = *operand;
    fields.push_back(field);
    i += reads ? 3 : 4;
  }
  return fields;
}

void reply_bit_fields(const Call& call, const Object& object, const std::vector<Field>& fields) {
  constexpr std::size_t max_field_bytes = 9;
  call.reply.array(fields.size());
  for (Field field : fields) {
    const Bits bits(object, field.offset / 8, max_field_bytes);
    field.offset %= 8;
    call.reply.integer(static_cast<std::int64_t>(field.read(bits)));
  }
}

// A request that only has GET reads. A malformed request counts as a write.
std::string_view bitfield_key_flags(Args args) {
  std::size_t i = 2;
  while (i < args.size() && (is_word(args[i], "GET") || is_word(args[i], "OVERFLOW"))) {
    i += is_word(args[i], "GET") ? 3 : 2;
  }
  return i == std::max<std::size_t>(args.size(), 2) ? "RO access" : "RW access update";
}

void bitfield(Call& call) {
  const auto fields = read_fields(call);
  if (!fields) {
    return;
  }
  std::optional<std::uint64_t> last;  // the last bit that may be written
  for (const Field& field : *fields) {
    if (field.what != Field::Do::get) {
      last = std::max(last.value_or(0), field.offset + field.bits - 1);
    }
  }
  if (last && call.info.has(flag::readonly)) {
    call.reply.error("ERR BITFIELD_RO only supports the GET subcommand");
    return;
  }
  auto object = call.object(call[1], ObjectType::string);
  if (!object || (last && !call.value_fits(*last / 8 + 1))) {
    return;
  }
  if (!last) {
    reply_bit_fields(call, *object, *fields);
    return;
  }
  Bits bits(*object);
  const Bits before = bits;
  bits.grow_to_hold(*last);
  call.reply.array(fields->size());
  for (const Field& field : *fields) {
    const Int128 old = field.read(bits);
    if (field.what == Field::Do::get) {
      call.reply.integer(static_cast<std::int64_t>(old));
      continue;
    }
    const auto value = field.apply_overflow(field.what == Field::Do::set ? field.value_to_set()
                                                                         : old + field.operand);
    if (!value) {
      call.reply.nil();
      continue;
    }
    field.write(bits, *value);
    call.reply.integer(static_cast<std::int64_t>(field.what == Field::Do::set ? old : *value));
  }
  if (!object->exists() || bits.bytes() != before.bytes()) {
    store_bits(*object, std::move(bits));
    call.notify(*object, EventClass::string, "setbit");
  }
}

}  // namespace

CommandRows bitmap_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"bitcount", bitcount, -2, readonly | on_data, one_key("RO access"),
     Group::bitmap, "2.6.0", ReplyShape::integer, "key [start end [BYTE|BIT]]",
     "The number of bits that are set", "O(N) for the bytes of the value"},
    {"bitfield", bitfield, -2, write | denyoom | on_data,
     one_key("RW access update variable_flags", bitfield_key_flags),
     Group::bitmap, "3.2.0", ReplyShape::array,
     "key [GET encoding offset|[OVERFLOW WRAP|SAT|FAIL] SET encoding offset value|INCRBY "
     "encoding offset increment ...]",
     "Reads and writes integers of any number of bits within a string",
     "O(N) for the bytes of the value",
     "Writes the whole value: of two concurrent ones the later is read, and their bits do not "
     "merge."},
    {"bitfield_ro", bitfield, -2, readonly | fast | on_data, one_key("RO access"),
     Group::bitmap, "6.0.0", ReplyShape::array, "key [GET encoding offset ...]",
     "Reads integers of any number of bits within a string", "O(N) for the bytes of the value"},
    {"bitop", bitop, -4, write | denyoom | on_data, key_range(2, -1, 1, "OW update", "RO access"),
     Group::bitmap, "2.6.0", ReplyShape::integer,
     "AND|OR|XOR|NOT|DIFF|DIFF1|ANDOR|ONE destkey key [key ...]",
     "Combines strings bit by bit", "O(N) for the bytes of all values",
     "Writes the whole value: of two concurrent ones the later is read, and their bits do not "
     "merge."},
    {"bitpos", bitpos, -3, readonly | on_data, one_key("RO access"),
     Group::bitmap, "2.8.7", ReplyShape::integer, "key bit [start [end [BYTE|BIT]]]",
     "The position of the first bit that is 0 or 1", "O(N) for the bytes of the value"},
    {"getbit", get_bit, 3, readonly | fast | on_data, one_key("RO access"),
     Group::bitmap, "2.2.0", ReplyShape::integer, "key offset",
     "Whether a bit is set", "O(N) for the bytes of the value"},
    {"setbit", set_bit, 4, write | denyoom | on_data, one_key("RW access update"),
     Group::bitmap, "2.2.0", ReplyShape::integer, "key offset value",
     "Sets or clears a bit, and returns its old value",
     "O(1); O(N) for the bytes of a value that another command wrote",
     "Concurrent bits merge. Before disk format 4 it writes the whole value."},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp

#include "crdt/coded_symbols.h"

#include <cmath>

#include "crdt/varint.h"

namespace starling {
namespace {

constexpr std::size_t max_symbols = 1u << 24;

std::uint64_t mixed(std::uint64_t x) {  // the mixing step of splitmix64 (Steele, Lea, Flood 2014)
  x = (x ^ (x >> 30)) * 0xBF58476D1CE4E5B9ULL;
  x = (x ^ (x >> 27)) * 0x94D049BB133111EBULL;
  return x ^ (x >> 31);
}

std::uint32_t check_of(std::uint64_t number) {
  return static_cast<std::uint32_t>(mixed(number + 0x9E3779B97F4A7C15ULL) >> 32);
}

// Walks over the symbols that contain a number. Symbol i contains it with probability about
// 2 / (2 + i). The walk jumps from one such symbol to the next (section 4.2 of the paper).
class Places {
 public:
  explicit Places(std::uint64_t number) : state_(mixed(number)) {}

  // The exact probability that `next` stops at this symbol.
  [[nodiscard]] static double probability(std::size_t index) {
    const double ratio = (static_cast<double>(index) + 0.5) / (static_cast<double>(index) + 1.5);
    return 1 - ratio * ratio;
  }
  [[nodiscard]] std::size_t index() const { return index_; }
  void next() {
    state_ *= 0xDA942042E4DD58B5ULL;
    const double jump = (static_cast<double>(index_) + 1.5) *
                        (4294967296.0 / std::sqrt(static_cast<double>(state_) + 1.0) - 1.0);
    index_ += static_cast<std::size_t>(std::ceil(jump));
  }

 private:
  std::uint64_t state_;
  std::size_t index_ = 0;
};

}  // namespace

void CodedSymbols::add(std::uint64_t number) {
  const std::uint32_t check = check_of(number);
  for (Places places(number); places.index() < symbols_.size(); places.next()) {
    Symbol& symbol = symbols_[places.index()];
    symbol.sum ^= number;
    symbol.check ^= check;
    ++symbol.count;
  }
}

// Peeling: a symbol with only one number reveals that number. The number is then removed from all
// its other symbols, which may leave one number in those.
std::optional<CodedSymbols::Difference> CodedSymbols::against(const CodedSymbols& other) const {
  STARLING_CHECK(size() == other.size());
  std::vector<Symbol> left(symbols_);
  for (std::size_t i = 0; i < left.size(); ++i) {
    left[i].sum ^= other.symbols_[i].sum;
    left[i].check ^= other.symbols_[i].check;
    left[i].count -= other.symbols_[i].count;
  }
  const auto is_pure = [](const Symbol& symbol) {
    return (symbol.count == 1 || symbol.count == -1) && symbol.check == check_of(symbol.sum);
  };
  Difference difference;
  std::vector<std::size_t> pure;
  for (std::size_t i = 0; i < left.size(); ++i) {
    if (is_pure(left[i])) {
      pure.push_back(i);
    }
  }
  while (!pure.empty()) {
    const Symbol found = left[pure.back()];
    pure.pop_back();
    if (!is_pure(found)) {
      continue;  // another symbol has already revealed this number
    }
    if (difference.here.size() + difference.there.size() >= left.size()) {
      return std::nullopt;  // impossible for symbols of real sets
    }
    (found.count > 0 ? difference.here : difference.there).push_back(found.sum);
    for (Places places(found.sum); places.index() < left.size(); places.next()) {
      Symbol& symbol = left[places.index()];
      symbol.sum ^= found.sum;
      symbol.check ^= found.check;
      symbol.count -= found.count;
      if (is_pure(symbol)) {
        pure.push_back(places.index());
      }
    }
  }
  // Symbol 0 contains every number. If it is empty, the whole difference is decoded.
  const bool all = left.empty() || (left[0].sum == 0 && left[0].check == 0 && left[0].count == 0);
  return all ? std::optional(std::move(difference)) : std::nullopt;
}

// Each differing number moves the count of a symbol by one with probability p. So the variance of
// that count is p (1 - p) times the size of the difference (as in Alon, Matias, Szegedy, STOC
// 1996).
double CodedSymbols::estimate_difference(const CodedSymbols& other) const {
  STARLING_CHECK(size() == other.size());
  const auto surplus = [&](std::size_t i) {
    return static_cast<double>(symbols_[i].count - other.symbols_[i].count);
  };
  double mean = 0;
  for (std::size_t i = 1; i < size(); ++i) {
    const double p = Places::probability(i);
    const double deviation = surplus(i) - p * surplus(0);
    mean += deviation * deviation / (p * (1 - p)) / static_cast<double>(size() - 1);
  }
  return mean;
}

// Counts are sent as the difference from their expected value, which takes two bytes instead of
// four.
std::int64_t CodedSymbols::expected(std::size_t index) const {
  return symbols_.empty() ? 0 : symbols_[0].count * 2 / (2 + static_cast<std::int64_t>(index));
}

std::string CodedSymbols::encode() const {
  std::string out;
  put_varint(out, symbols_.size());
  put_varint(out, symbols_.empty() ? 0 : static_cast<std::uint64_t>(symbols_[0].count));
  for (std::size_t i = 0; i < symbols_.size(); ++i) {
    put_be(out, symbols_[i].sum);
    put_be(out, symbols_[i].check);
    put_signed(out, symbols_[i].count - expected(i));
  }
  return out;
}

std::optional<CodedSymbols> CodedSymbols::decode(std::string_view bytes) {
  ByteReader in(bytes);
  const std::uint64_t size = in.count();
  const std::uint64_t numbers = in.varint();
  if (!in.ok() || size > max_symbols || numbers > (std::uint64_t{1} << 48)) {
    return std::nullopt;
  }
  CodedSymbols decoded(static_cast<std::size_t>(size));
  if (size > 0) {
    decoded.symbols_[0].count = static_cast<std::int64_t>(numbers);
  }
  for (std::size_t i = 0; i < size; ++i) {
    Symbol& symbol = decoded.symbols_[i];
    symbol.sum = in.be<std::uint64_t>();
    symbol.check = in.be<std::uint32_t>();
    const Int128 off = in.signed_varint();
    if (off > (Int128{1} << 50) || off < -(Int128{1} << 50)) {
      return std::nullopt;
    }
    symbol.count = decoded.expected(i) + static_cast<std::int64_t>(off);
  }
  return in.complete() ? std::optional(std::move(decoded)) : std::nullopt;
}

}  // namespace starling

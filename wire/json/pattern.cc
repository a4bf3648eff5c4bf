#include "wire/json/pattern.h"

#include <stdexcept>

#define BOOST_REGEX_STANDALONE
#include <boost/iterator/iterator_adaptor.hpp>
#include <boost/regex.hpp>

namespace starling::json {
namespace {

// Counts the characters that a search reads. The library has no other way to stop than an
// exception.
class CountingIterator : public boost::iterator_adaptor<CountingIterator, const char*> {
 public:
  struct Count {
    Reader& reader;
    std::size_t characters = 0;
  };
  CountingIterator() = default;
  CountingIterator(const char* at, Count& count) : iterator_adaptor(at), count_(&count) {}

 private:
  friend class boost::iterator_core_access;
  [[nodiscard]] const char& dereference() const {
    constexpr std::size_t characters_per_step = 8;
    if (++count_->characters % characters_per_step == 0 && !count_->reader.spend(1)) {
      throw std::runtime_error("no steps are left");
    }
    return *base();
  }

  Count* count_ = nullptr;
};

constexpr auto syntax = boost::regex::no_except | boost::regex::no_mod_m | boost::regex::no_mod_s;

}  // namespace

struct Pattern::Compiled {
  boost::regex regex;
};

Pattern::Pattern(std::string_view text, Reader& reader)
    : compiled_(std::make_unique<Compiled>()), reader_(reader) {
  // The time to compile grows faster than the length.
  if (reader_.spend(64 + text.size() * text.size() / 4)) {
    compiled_->regex.assign(text.begin(), text.end(), syntax);
  }
}

Pattern::~Pattern() = default;

bool Pattern::is_valid(std::string_view text) {
  return boost::regex(text.begin(), text.end(), syntax).status() == 0;
}

bool Pattern::is_found_in(std::string_view subject) const {
  if (compiled_->regex.empty() || !reader_.spend(4)) {
    return false;
  }
  CountingIterator::Count count{reader_};
  try {
    return boost::regex_search(CountingIterator(subject.begin(), count),
                               CountingIterator(subject.end(), count), compiled_->regex);
  } catch (const std::runtime_error&) {  // also the library's own limit of backtracking
    reader_.spend(SIZE_MAX);
    return false;
  }
}

}  // namespace starling::json

// Random commands of all types on a few keys, so that there are conflicts.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <string>

#include "crdt/cell_key.h"
#include "tests/sim/base/random.h"
#include "wire/messages.h"

namespace starling::sim {

class CommandMix {
 public:
  struct Taste {
    bool large_values = false;
    bool board = false;        // a sorted set large enough for a score index
    bool remove_wins = false;  // native commands on sets and flags use the remove-wins types
    bool documents = false;    // two keys are JSON documents
  };
  CommandMix(Random& random, Taste taste) : random_(random), taste_(taste) {}

  // -- the native port --
  [[nodiscard]] wire::Command write() { return to_taste(any_write()); }
  [[nodiscard]] wire::Command read() { return to_taste(any_read()); }
  [[nodiscard]] wire::Command special();  // must be the only command of its request
  // -- the Redis port --
  [[nodiscard]] wire::Command redis_write();
  [[nodiscard]] wire::Command redis_read();
  [[nodiscard]] bool has_documents() const { return taste_.documents; }
  [[nodiscard]] wire::Command on_document();

  // At most 20 together with the board and the second database.
  static constexpr std::size_t keys = 15;
  [[nodiscard]] static std::string key(std::size_t i) { return "key" + std::to_string(i); }
  static constexpr const char* board = "board";
  // The second database has a few keys that may have any type.
  static constexpr std::size_t keys_of_second = 4;

 private:
  [[nodiscard]] wire::Command any_write();
  [[nodiscard]] wire::Command any_read();
  [[nodiscard]] wire::Command to_taste(wire::Command command) const;
  [[nodiscard]] std::string any_key() { return key(random_.below(keys)); }
  [[nodiscard]] std::string key_for(ObjectType type);
  [[nodiscard]] std::string word();
  [[nodiscard]] std::string element() { return "e" + std::to_string(random_.below(8)); }
  [[nodiscard]] std::string field() { return "f" + std::to_string(random_.below(5)); }
  [[nodiscard]] std::int64_t delta();
  [[nodiscard]] std::string scores_key();
  [[nodiscard]] std::string member(const std::string& key);
  [[nodiscard]] std::string score();
  [[nodiscard]] std::string lifetime_ms();
  [[nodiscard]] const char* one_of(std::initializer_list<const char*> words);
  [[nodiscard]] std::string json_value(int depth);
  [[nodiscard]] wire::Command break_record();
  [[nodiscard]] wire::Command add_scores();
  [[nodiscard]] wire::Command set_with_options();
  [[nodiscard]] wire::Command expire();
  [[nodiscard]] wire::Command many_items();
  [[nodiscard]] wire::Command change_list();
  [[nodiscard]] wire::Command change_stream();
  [[nodiscard]] wire::Command count_in();
  [[nodiscard]] wire::Command set_bit();

  Random& random_;
  Taste taste_;
  unsigned records_ = 0;
};

}  // namespace starling::sim

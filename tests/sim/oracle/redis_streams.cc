// The specification of commands for streams.
#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "crdt/types/stream_group.h"
#include "tests/sim/oracle/redis.h"

namespace starling::sim {

using wire::Error;
using wire::ErrorCode;
using wire::Result;

namespace {

// A command for a stream, in the form that random schedules use.
class StreamCommand : public OracleCommand {
 public:
  using OracleCommand::OracleCommand;

  std::optional<Result> run() {
    static const std::map<std::string, Result (StreamCommand::*)()> known = {
        {"XADD", &StreamCommand::xadd},     {"XDEL", &StreamCommand::xdel},
        {"XTRIM", &StreamCommand::xtrim},   {"XLEN", &StreamCommand::xlen},
        {"XRANGE", &StreamCommand::xrange}, {"XREVRANGE", &StreamCommand::last},
        {"XGROUP", &StreamCommand::xgroup}, {"XREADGROUP", &StreamCommand::xreadgroup},
        {"XACK", &StreamCommand::xack},     {"XPENDING", &StreamCommand::xpending},
    };
    const auto found = known.find(words_.front());
    return found == known.end() || !has_known_form() ? std::nullopt
                                                     : std::optional((this->*found->second)());
  }

 private:
  // Rows of the semantics use more forms, whose answers stand in the row.
  [[nodiscard]] bool has_known_form() const {
    const std::string& name = words_.front();
    if (name == "XADD") {
      return !words_[words_[2] == "MAXLEN" ? 4 : 2].ends_with("-*");
    }
    if (name == "XGROUP") {
      return words_[1] == "DESTROY" || (words_[1] == "CREATE" && words_.back() == "MKSTREAM");
    }
    return name != "XREADGROUP" || words_[4] == "COUNT";
  }
  [[nodiscard]] const Act::Stream& stream() const { return act_.object().stream; }
  [[nodiscard]] static StreamId id_of(const std::string& word) {
    return parse_stream_id(word).value_or(StreamId{});
  }

  // XADD key [MAXLEN n] id|* field value …
  Result xadd() {
    return of_type(ObjectType::stream, [&]() -> Result {
      const bool trims = words_.at(2) == "MAXLEN";
      const std::size_t at = trims ? 4 : 2;
      const StreamState before = stream().now();
      const bool given = words_.at(at) != "*";
      if (given && id_of(words_[at]) <= before.last) {
        return Error{ErrorCode::bad_request, {}};
      }
      const StreamId made = act_.new_entry_id(before.last);
      const StreamId id = given ? id_of(words_[at]) : made;
      act_.create(ObjectType::stream);
      const std::vector<std::string_view> fields(
          words_.begin() + static_cast<std::ptrdiff_t>(at) + 1, words_.end());
      const std::string payload = encode_stream_entry(0, fields);
      act_.leave({.part = Act::Part::stream_entry,
                  .type = ObjectType::stream,
                  .sub = stream_subkey(id),
                  .bytes = std::string(decode_stream_entry(payload).fields),
                  .delta = static_cast<std::int64_t>(before.added + 1)});
      act_.look();
      if (trims) {
        (void)trim(static_cast<std::size_t>(integer(words_.at(3))));
      }
      return stream_id_text(id);
    });
  }

  // Removes these entries. The last ID and the greatest deleted one are kept.
  void remove(const std::set<StreamId>& ids, bool deletes) {
    if (ids.empty()) {
      return;
    }
    StreamState state = stream().now();
    const bool is_last = ids.contains(stream().entries.rbegin()->first);
    const bool raises = deletes && *ids.rbegin() > state.deleted;
    if (raises) {
      state.deleted = *ids.rbegin();
    }
    if (is_last || raises) {
      act_.leave_value(Act::Part::stream_state, ObjectType::stream, {}, encode_stream_state(state));
    }
    for (const StreamId& id : ids) {
      act_.take_part(Act::Part::stream_entry, stream_subkey(id));
    }
    act_.wrote();
  }
  Result xdel() {
    return of_type(ObjectType::stream, [&] {
      std::set<StreamId> ids;
      for (const std::string& word : from(2)) {
        if (stream().entries.contains(id_of(word))) {
          ids.insert(id_of(word));
        }
      }
      remove(ids, true);
      return static_cast<std::int64_t>(ids.size());
    });
  }
  std::int64_t trim(std::size_t length) {
    std::set<StreamId> ids;
    for (const auto& [id, entries] : stream().entries) {
      if (stream().entries.size() - ids.size() > length) {
        ids.insert(id);
      }
    }
    remove(ids, false);
    return static_cast<std::int64_t>(ids.size());
  }
  Result xtrim() {
    return of_type(ObjectType::stream,
                   [&] { return trim(static_cast<std::size_t>(integer(words_.at(3)))); });
  }

  // -- the consumer group g --
  static constexpr const char* group_name = "g";
  [[nodiscard]] bool has_group() const { return stream().groups.contains(group_name); }
  static Result no_group() { return Error{ErrorCode::bad_request, {}}; }
  void take_cells(const std::string& prefixes) {
    for (const auto& [subkey, hlc] : std::map(stream().cells)) {
      if (!subkey.empty() && prefixes.find(subkey.front()) != std::string::npos) {
        act_.take_part(Act::Part::stream_state, subkey);
      }
    }
    act_.wrote();
  }
  void leave_group(std::set<Act::Added> delivered) {
    act_.take_part(Act::Part::stream_state, group_subkey(group_name));
    act_.leave({.part = Act::Part::stream_state,
                .type = ObjectType::stream,
                .sub = group_subkey(group_name),
                .delivered = std::move(delivered)});
  }

  // XGROUP CREATE key g 0 MKSTREAM, XGROUP DESTROY key g
  Result xgroup() {
    return of_type(ObjectType::stream, [&]() -> Result {
      const bool creates = words_.at(1) == "CREATE";
      if (creates ? has_group() : !act_.exists()) {
        return no_group();
      }
      if (!creates) {
        const bool existed = has_group();
        if (existed) {
          take_cells("cpg");
        }
        return std::int64_t{existed ? 1 : 0};
      }
      if (!act_.exists()) {
        act_.create(ObjectType::stream);
        act_.leave_value(Act::Part::stream_state, ObjectType::stream, {}, encode_stream_state({}));
      }
      take_cells("cp");
      leave_group({});
      return wire::Ok{};
    });
  }

  // XREADGROUP GROUP g consumer COUNT n STREAMS key >
  Result xreadgroup() {
    return of_type(ObjectType::stream, [&]() -> Result {
      if (!has_group()) {
        return no_group();
      }
      const std::string& consumer = words_.at(3);
      std::set<Act::Added> delivered = stream().groups.at(group_name);
      std::vector<std::string> texts{words_.at(7)};
      std::vector<StreamId> ids;
      for (const auto& [id, entries] : stream().entries) {
        if (std::cmp_less(ids.size(), integer(words_.at(5))) && stream().is_new(group_name, id)) {
          ids.push_back(id);
          show(id, entries, texts);
          for (const auto& [origin, entry] : entries) {
            delivered.emplace(entry.by, stream_subkey(id));
          }
        }
      }
      const std::string consumer_subkey = consumers_prefix(group_name) + consumer;
      if (!ids.empty() || !stream().cells.contains(consumer_subkey)) {
        act_.leave_value(Act::Part::stream_state, ObjectType::stream, consumer_subkey, {});
      }
      if (ids.empty()) {
        return wire::Nil{};
      }
      for (const StreamId& id : ids) {
        act_.leave_value(Act::Part::stream_state, ObjectType::stream,
                         pending_subkey(group_name, id), consumer);
      }
      leave_group(std::move(delivered));
      return texts;
    });
  }
  Result xack() {
    return of_type(ObjectType::stream, [&] {
      std::set<std::string> removed;
      for (const std::string& word : from(3)) {
        const std::string subkey = pending_subkey(group_name, id_of(word));
        if (has_group() && stream().pending.contains(subkey) && removed.insert(subkey).second) {
          act_.take_part(Act::Part::stream_state, subkey);
          act_.wrote();
        }
      }
      return static_cast<std::int64_t>(removed.size());
    });
  }
  Result xpending() {
    return of_type(ObjectType::stream, [&]() -> Result {
      if (!has_group()) {
        return no_group();
      }
      const auto& pending = stream().pending;
      if (pending.empty()) {
        return std::vector<std::string>{"0", "nil", "nil", "nil"};
      }
      const auto id = [](const std::string& subkey) {
        return stream_id_text(stream_id(std::string_view(subkey).substr(subkey.size() - 16)));
      };
      std::vector<std::string> texts{std::to_string(pending.size()), id(pending.begin()->first),
                                     id(pending.rbegin()->first)};
      std::map<std::string, std::size_t> consumers;
      for (const auto& [subkey, latest] : pending) {
        ++consumers[latest.second];
      }
      for (const auto& [consumer, entries] : consumers) {
        texts.push_back(consumer);
        texts.push_back(std::to_string(entries));
      }
      return texts;
    });
  }

  // -- reading: lists of texts, as those of a RedisPort --
  Result xlen() {
    return of_type(ObjectType::stream,
                   [&] { return static_cast<std::int64_t>(stream().entries.size()); });
  }
  static void show(const StreamId& id, const std::map<Origin, Act::Stream::Entry>& entries,
                   std::vector<std::string>& texts) {
    std::vector<std::string_view> shown;
    for (const auto& [origin, entry] : entries) {
      if (std::ranges::find(shown, entry.fields) == shown.end()) {
        shown.emplace_back(entry.fields);
        texts.push_back(stream_id_text(id));
        for (const std::string_view part : stream_fields(entry.fields)) {
          texts.emplace_back(part);
        }
      }
    }
  }
  Result xrange() {  // only for the whole stream
    return of_type(ObjectType::stream, [&] {
      std::vector<std::string> texts;
      for (const auto& [id, entries] : stream().entries) {
        show(id, entries, texts);
      }
      return texts;
    });
  }
  Result last() {  // only for the last entry
    return of_type(ObjectType::stream, [&] {
      std::vector<std::string> texts;
      if (!stream().entries.empty()) {
        const auto& [id, entries] = *stream().entries.rbegin();
        show(id, entries, texts);
      }
      return texts;
    });
  }
};

}  // namespace

std::optional<Result> act_on_stream(Act& act, const wire::Command& command) {
  return StreamCommand(act, command).run();
}

}  // namespace starling::sim

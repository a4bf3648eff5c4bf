// Typed handles. A handle is a small value that names one object, by its key and type. To create
// one sends nothing: client.counter("hits") is local, client.counter("hits").add(1) is a request.
//
// The same handles work with three classes, called `Face` below. Face::call<T>(command, options)
// returns
//   Client       Result<T>                      the call blocks
//   AsyncClient  asio::awaitable<Result<T>>     co_await it
//   Batch        Slot<T>                        the batch collects the command
#pragma once

#include <algorithm>
#include <chrono>
#include <concepts>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <starling/command.h>
#include <starling/options.h>
#include <starling/redis_reply.h>
#include <starling/stream.h>

namespace starling {

template <typename T>
concept Text = std::convertible_to<T, std::string_view>;

template <Text... Texts>
[[nodiscard]] std::vector<std::string> texts(const Texts&... parts) {
  std::vector<std::string> all;
  all.reserve(sizeof...(parts));
  (all.emplace_back(std::string_view(parts)), ...);
  return all;
}

// The argument of PX. More than a thousand years count as a thousand.
[[nodiscard]] inline std::string ttl_text(std::chrono::milliseconds ttl) {
  return std::to_string(
      std::min<std::chrono::milliseconds>(ttl, std::chrono::years(1'000)).count());
}

// The common part of all handles. The `Face` object must outlive the handle.
template <typename Face, template <typename> typename Handle>
class BasicHandle {
 public:
  BasicHandle(Face& face, std::string key, std::uint8_t db)
      : face_(&face), key_(std::move(key)), db_(db) {}

  // Returns a handle of the same object whose calls use `options`. A batch ignores them: pass
  // options to Client::run instead.
  [[nodiscard]] Handle<Face> with(CallOptions options) const {
    Handle<Face> handle = static_cast<const Handle<Face>&>(*this);
    handle.options_ = std::move(options);
    return handle;
  }
  [[nodiscard]] const std::string& key() const { return key_; }

  // True if the key existed. Deletes only the writes that this node has seen: a concurrent write
  // on another node survives.
  auto del() const { return call<bool>(CommandCode::del); }

  // The key is deleted after this time, on every node. True if the key exists. More than a thousand
  // years count as a thousand.
  auto expire(std::chrono::milliseconds after) const {
    constexpr std::chrono::milliseconds longest = std::chrono::years(1'000);
    return call<bool>(CommandCode::expire, {}, std::min(after, longest).count());
  }
  // Removes the deadline. True if there was one.
  auto persist() const { return redis<bool>("PERSIST", key_); }
  // The time until the deadline; nullopt if there is none.
  auto time_to_live() const {
    return redis_read<std::optional<std::chrono::milliseconds>>("PTTL", key_);
  }

 protected:
  template <typename T>
  auto redis(std::vector<std::string> words) const {
    return face_->template call<FromRedis<T>>(
        Command{CommandCode::redis, db_, key_, std::move(words), 0}, options_);
  }
  template <typename T, Text... Words>
  auto redis(const Words&... words) const {
    return redis<T>(texts(words...));
  }
  template <typename T, Text... Words>
  auto redis_read(const Words&... words) const {
    return face_->template call<FromRedis<T>>(
        Command{CommandCode::redis_read, db_, key_, texts(words...), 0}, options_);
  }
  // "ZREM", the key, and the rest of the arguments.
  template <typename T>
  auto redis_on_key(std::string_view name, std::vector<std::string> rest) const {
    rest.insert(rest.begin(), {std::string(name), key_});
    return redis<T>(std::move(rest));
  }
  // Waits up to `timeout` for a reply other than nil. In a batch it does not wait.
  template <typename T>
  auto redis_wait(CommandCode code, std::chrono::milliseconds timeout,
                  std::vector<std::string> words) const {
    return call<T>(code, std::move(words), std::max<std::int64_t>(timeout.count(), 0));
  }
  template <typename T>
  auto call(CommandCode code, std::vector<std::string> args = {}, std::int64_t number = 0) const {
    return face_->template call<T>(Command{code, db_, key_, std::move(args), number}, options_);
  }

 private:
  Face* face_;
  std::string key_;
  std::uint8_t db_;
  CallOptions options_;
};

// A string of bytes. After concurrent writes, reads return the value with the latest timestamp;
// `kvctl why` shows the other values.
template <typename Face>
class StringHandle : public BasicHandle<Face, StringHandle> {
 public:
  using BasicHandle<Face, StringHandle>::BasicHandle;
  auto get() const { return this->template call<std::optional<std::string>>(CommandCode::get); }
  auto set(std::string value) const {
    return this->template call<void>(CommandCode::set, {std::move(value)});
  }
  // Sets the value and its TTL at once.
  auto set(std::string_view value, std::chrono::milliseconds ttl) const {
    return this->template redis<void>("SET", this->key(), value, "PX", ttl_text(ttl));
  }

  // These return true if the condition held. It is tested at one node, so only a strong key gives
  // a compare-and-set for the whole cluster. Without `ttl` the key has no TTL afterwards.
  auto set_if_absent(std::string_view value,
                     std::optional<std::chrono::milliseconds> ttl = {}) const {
    return set_if(texts("SET", this->key(), value, "NX"), ttl);
  }
  auto set_if_equal(std::string_view expected, std::string_view value,
                    std::optional<std::chrono::milliseconds> ttl = {}) const {
    return set_if(texts("SET", this->key(), value, "IFEQ", expected), ttl);
  }
  auto del_if_equal(std::string_view expected) const {
    return this->template redis<bool>("DELIFEQ", this->key(), expected);
  }

 private:
  auto set_if(std::vector<std::string> words, std::optional<std::chrono::milliseconds> ttl) const {
    if (ttl) {
      words.insert(words.end(), {"PX", ttl_text(*ttl)});
    }
    return this->template redis<bool>(std::move(words));
  }
};

// A 64-bit counter. Concurrent increments all count. A counter is a string that holds an integer:
// string("hits").get() returns "3" after three increments of counter("hits").
template <typename Face>
class CounterHandle : public BasicHandle<Face, CounterHandle> {
 public:
  using BasicHandle<Face, CounterHandle>::BasicHandle;
  // Returns the new sum as this node sees it. Two nodes may return the same sum, so do not use it
  // to generate ids.
  auto add(std::int64_t delta) const {
    return this->template call<std::int64_t>(CommandCode::incr, {}, delta);
  }
  // Returns nullopt if the key does not exist.
  auto get() const { return this->template call<std::optional<std::int64_t>>(CommandCode::get); }
};

// A set. If one node adds an element while another one removes it, the add wins.
template <typename Face>
class SetHandle : public BasicHandle<Face, SetHandle> {
 public:
  using BasicHandle<Face, SetHandle>::BasicHandle;
  // Returns the number of new elements.
  auto add(std::vector<std::string> elements) const {
    return this->template call<std::int64_t>(CommandCode::set_add, std::move(elements));
  }
  template <Text... Elements>
  auto add(const Elements&... elements) const {
    return add(texts(elements...));
  }
  // Returns the number of elements that existed.
  auto remove(std::vector<std::string> elements) const {
    return this->template call<std::int64_t>(CommandCode::set_remove, std::move(elements));
  }
  template <Text... Elements>
  auto remove(const Elements&... elements) const {
    return remove(texts(elements...));
  }
  auto has(std::string element) const {
    return this->template call<bool>(CommandCode::set_has, {std::move(element)});
  }
  auto members() const {
    return this->template call<std::vector<std::string>>(CommandCode::set_members);
  }
  // Returns the number of elements, in constant time.
  auto size() const { return this->template call<std::int64_t>(CommandCode::set_size); }
};

// A set for permissions and other things that get revoked. If one node adds an element while
// another one removes it, the remove wins. So does `del`, for the elements that its node has seen.
template <typename Face>
class RemoveWinsSetHandle : public BasicHandle<Face, RemoveWinsSetHandle> {
 public:
  using BasicHandle<Face, RemoveWinsSetHandle>::BasicHandle;
  // Returns the number of new elements.
  auto add(std::vector<std::string> elements) const {
    return this->template call<std::int64_t>(CommandCode::rw_set_add, std::move(elements));
  }
  template <Text... Elements>
  auto add(const Elements&... elements) const {
    return add(texts(elements...));
  }
  // Returns the number of elements that existed. It also wins over adds that have not arrived yet.
  auto remove(std::vector<std::string> elements) const {
    return this->template call<std::int64_t>(CommandCode::rw_set_remove, std::move(elements));
  }
  template <Text... Elements>
  auto remove(const Elements&... elements) const {
    return remove(texts(elements...));
  }
  auto has(std::string element) const {
    return this->template call<bool>(CommandCode::rw_set_has, {std::move(element)});
  }
  auto members() const {
    return this->template call<std::vector<std::string>>(CommandCode::rw_set_members);
  }
  auto size() const { return this->template call<std::int64_t>(CommandCode::rw_set_size); }
};

// A hash: a map from fields to values. Each field is merged by itself, as a string or a counter.
template <typename Face>
class HashHandle : public BasicHandle<Face, HashHandle> {
 public:
  using BasicHandle<Face, HashHandle>::BasicHandle;
  auto get(std::string field) const {
    return this->template call<std::optional<std::string>>(CommandCode::hash_get,
                                                           {std::move(field)});
  }
  // True if the field is new.
  auto set(std::string field, std::string value) const {
    return this->template call<bool>(CommandCode::hash_set, {std::move(field), std::move(value)});
  }
  // Returns the number of new fields.
  auto set(const Fields& fields) const {
    std::vector<std::string> args;
    for (const auto& [field, value] : fields) {
      args.push_back(field);
      args.push_back(value);
    }
    return this->template call<std::int64_t>(CommandCode::hash_set, std::move(args));
  }
  auto add(std::string field, std::int64_t delta) const {
    return this->template call<std::int64_t>(CommandCode::hash_incr, {std::move(field)}, delta);
  }
  // Returns the number of fields that existed.
  auto remove(std::vector<std::string> fields) const {
    return this->template call<std::int64_t>(CommandCode::hash_del, std::move(fields));
  }
  template <Text... Names>
  auto remove(const Names&... fields) const {
    return remove(texts(fields...));
  }
  auto all() const { return this->template call<Fields>(CommandCode::hash_get_all); }
  // Returns the number of fields, in constant time.
  auto size() const { return this->template call<std::int64_t>(CommandCode::hash_size); }
};

// A set whose members have scores, ordered by score and then by name. Of two concurrent scores of a
// member the later one is read, and concurrent increments all count.
template <typename Face>
class SortedSetHandle : public BasicHandle<Face, SortedSetHandle> {
 public:
  using BasicHandle<Face, SortedSetHandle>::BasicHandle;
  // True if the member is new.
  auto add(std::string_view member, double score) const {
    return this->template redis<bool>("ZADD", this->key(), score_text(score), member);
  }
  // Returns the new score as this node sees it.
  auto increment(std::string_view member, double by) const {
    return this->template redis<double>("ZINCRBY", this->key(), score_text(by), member);
  }
  // Returns the number of members that existed.
  auto remove(std::vector<std::string> members) const {
    return this->template redis_on_key<std::int64_t>("ZREM", std::move(members));
  }
  template <Text... Members>
  auto remove(const Members&... members) const {
    return remove(texts(members...));
  }
  auto score(std::string_view member) const {
    return this->template redis_read<std::optional<double>>("ZSCORE", this->key(), member);
  }
  // The place of a member, from 0 for the lowest score.
  auto rank(std::string_view member) const {
    return this->template redis_read<std::optional<std::int64_t>>("ZRANK", this->key(), member);
  }
  // The members from one place to another, both included. -1 is the last place.
  auto range(std::int64_t first = 0, std::int64_t last = -1) const {
    return this->template redis_read<std::vector<ScoredMember>>(
        "ZRANGE", this->key(), std::to_string(first), std::to_string(last), "WITHSCORES");
  }
  // The `count` members with the highest scores, from the highest down. None if `count` is not
  // above 0.
  auto top(std::int64_t count) const {
    const bool any = count > 0;  // the range from 1 to 0 is empty
    return this->template redis_read<std::vector<ScoredMember>>(
        "ZRANGE", this->key(), any ? "0" : "1", std::to_string(any ? count - 1 : 0), "REV",
        "WITHSCORES");
  }
  // The members whose scores are between both, which are included.
  auto range_by_score(double min, double max) const {
    return this->template redis_read<std::vector<ScoredMember>>(
        "ZRANGE", this->key(), score_text(min), score_text(max), "BYSCORE", "WITHSCORES");
  }
  auto size() const { return this->template redis_read<std::int64_t>("ZCARD", this->key()); }
};

enum class ListSide : std::uint8_t { left, right };

// A list. Concurrent pushes all stay. Nodes that cannot reach each other may pop the same element.
template <typename Face>
class ListHandle : public BasicHandle<Face, ListHandle> {
 public:
  using BasicHandle<Face, ListHandle>::BasicHandle;
  // Returns the new length as this node sees it.
  auto push_right(std::vector<std::string> elements) const {
    return this->template call<std::int64_t>(CommandCode::list_push, std::move(elements));
  }
  template <Text... Elements>
  auto push_right(const Elements&... elements) const {
    return push_right(texts(elements...));
  }
  // The last element of the argument becomes the first of the list.
  auto push_left(std::vector<std::string> elements) const {
    return this->template redis_on_key<std::int64_t>("LPUSH", std::move(elements));
  }
  template <Text... Elements>
  auto push_left(const Elements&... elements) const {
    return push_left(texts(elements...));
  }
  // Removes and returns an element; nullopt if the list stays empty for `timeout`.
  auto pop_left(std::chrono::milliseconds timeout = {}) const {
    return take(timeout, texts("LPOP", this->key()));
  }
  auto pop_right(std::chrono::milliseconds timeout = {}) const {
    return take(timeout, texts("RPOP", this->key()));
  }
  // Pops an element and pushes it onto another list at once, so a lost reply loses no element.
  auto move_to(std::string_view destination, ListSide from, ListSide to,
               std::chrono::milliseconds timeout = {}) const {
    const auto word = [](ListSide end) { return end == ListSide::left ? "LEFT" : "RIGHT"; };
    return take(timeout, texts("LMOVE", this->key(), destination, word(from), word(to)));
  }
  // Removes the first `count` elements with this value, or all with 0. Returns their number.
  auto remove(std::string_view element, std::int64_t count = 0) const {
    return this->template redis<std::int64_t>("LREM", this->key(), std::to_string(count), element);
  }
  // The elements from one place to another, both included. -1 is the last place.
  auto range(std::int64_t first = 0, std::int64_t last = -1) const {
    return this->template redis_read<std::vector<std::string>>(
        "LRANGE", this->key(), std::to_string(first), std::to_string(last));
  }
  auto size() const { return this->template redis_read<std::int64_t>("LLEN", this->key()); }

 private:
  auto take(std::chrono::milliseconds timeout, std::vector<std::string> words) const {
    return this->template redis_wait<FromRedis<std::optional<std::string>>>(
        CommandCode::redis, timeout, std::move(words));
  }
};

// A stream, and its consumer groups. Only on a strong key does a group give each entry to one
// consumer in the whole cluster.
template <typename Face>
class StreamHandle : public BasicHandle<Face, StreamHandle> {
 public:
  using BasicHandle<Face, StreamHandle>::BasicHandle;
  // Returns the ID of the new entry.
  auto add(const Fields& fields) const {
    std::vector<std::string> words = texts("XADD", this->key(), "*");
    for (const auto& [field, value] : fields) {
      words.insert(words.end(), {field, value});
    }
    return this->template redis<StreamEntryId>(std::move(words));
  }
  auto add(std::string_view field, std::string_view value) const {
    return this->template redis<StreamEntryId>("XADD", this->key(), "*", field, value);
  }
  // Up to `count` entries after an ID. Waits up to `timeout` for the first one.
  auto read(StreamEntryId after, std::int64_t count, std::chrono::milliseconds timeout = {}) const {
    return this->template redis_wait<FromStreamRead>(
        CommandCode::redis_read, timeout,
        texts("XREAD", "COUNT", std::to_string(count), "STREAMS", this->key(), after.text()));
  }
  // The last `count` entries, from the newest down.
  auto latest(std::int64_t count) const {
    return this->template redis_read<std::vector<StreamRecord>>("XREVRANGE", this->key(), "+", "-",
                                                                "COUNT", std::to_string(count));
  }
  // True if the entry existed.
  auto remove(StreamEntryId id) const {
    return this->template redis<bool>("XDEL", this->key(), id.text());
  }
  // Keeps the newest entries. Returns the number of removed ones.
  auto trim(std::int64_t max_size) const {
    return this->template redis<std::int64_t>("XTRIM", this->key(), "MAXLEN",
                                              std::to_string(max_size));
  }
  auto size() const { return this->template redis_read<std::int64_t>("XLEN", this->key()); }

  // The group gets the entries after an ID, by default all. Creates a missing stream. Fails with
  // ErrorReason::group_exists if the stream has this group.
  auto create_group(std::string_view group, StreamEntryId after = {}) const {
    return this->template redis<void>("XGROUP", "CREATE", this->key(), group, after.text(),
                                      "MKSTREAM");
  }
  // True if the group existed.
  auto remove_group(std::string_view group) const {
    return this->template redis<bool>("XGROUP", "DESTROY", this->key(), group);
  }
  // Up to `count` entries that no consumer of the group has got. They are pending until `ack`.
  auto read_group(std::string_view group, std::string_view consumer, std::int64_t count,
                  std::chrono::milliseconds timeout = {}) const {
    return this->template redis_wait<FromStreamRead>(
        CommandCode::redis, timeout,
        texts("XREADGROUP", "GROUP", group, consumer, "COUNT", std::to_string(count), "STREAMS",
              this->key(), ">"));
  }
  // True if the entry was pending.
  auto ack(std::string_view group, StreamEntryId id) const {
    return this->template redis<bool>("XACK", this->key(), group, id.text());
  }
  // Up to `count` pending entries, from an ID on.
  auto pending(std::string_view group, std::int64_t count, StreamEntryId first = {}) const {
    return this->template redis_read<std::vector<PendingRecord>>(
        "XPENDING", this->key(), group, first.text(), "+", std::to_string(count));
  }
  // Gives the consumer up to `count` entries that have been pending for at least `min_idle`.
  auto claim(std::string_view group, std::string_view consumer, std::chrono::milliseconds min_idle,
             std::int64_t count, StreamEntryId cursor = {}) const {
    return this->template redis<ClaimedRecords>("XAUTOCLAIM", this->key(), group, consumer,
                                                std::to_string(min_idle.count()), cursor.text(),
                                                "COUNT", std::to_string(count));
  }
};

// A Lua script, or a function of a loaded library. The first key chooses the shard. A call that
// writes is sent once: see Error::maybe_applied. A batch cannot hold these calls.
template <typename Face>
class ScriptHandle {
 public:
  // `command` is EVAL or FCALL.
  ScriptHandle(Face& face, std::string command, std::string script, std::uint8_t db)
      : face_(&face), command_(std::move(command)), script_(std::move(script)), db_(db) {}

  [[nodiscard]] ScriptHandle with(CallOptions options) const {
    ScriptHandle handle = *this;
    handle.options_ = std::move(options);
    return handle;
  }
  // Returns a RedisReply. An error reply becomes an Error.
  auto run(const std::vector<std::string>& keys, const std::vector<std::string>& args = {}) const {
    return call(CommandCode::redis, command_, keys, args);
  }
  // The same for code that only reads. When a connection breaks, the client asks another node.
  auto query(const std::vector<std::string>& keys,
             const std::vector<std::string>& args = {}) const {
    return call(CommandCode::redis_read, command_ + "_RO", keys, args);
  }

 private:
  auto call(CommandCode code, const std::string& command, const std::vector<std::string>& keys,
            const std::vector<std::string>& args) const {
    std::vector<std::string> words = texts(command, script_, std::to_string(keys.size()));
    words.insert(words.end(), keys.begin(), keys.end());
    words.insert(words.end(), args.begin(), args.end());
    return face_->template call<FromRedis<RedisReply>>(
        Command{code, db_, keys.empty() ? "" : keys.front(), std::move(words), 0}, options_);
  }

  Face* face_;
  std::string command_;
  std::string script_;
  std::uint8_t db_;
  CallOptions options_;
};

// A boolean. If one node enables the flag while another one disables it, the enable wins.
template <typename Face>
class FlagHandle : public BasicHandle<Face, FlagHandle> {
 public:
  using BasicHandle<Face, FlagHandle>::BasicHandle;
  auto enable() const { return this->template call<void>(CommandCode::flag_enable); }
  auto disable() const { return this->template call<void>(CommandCode::flag_disable); }
  auto get() const { return this->template call<bool>(CommandCode::flag_get); }
};

// A boolean. If one node enables the flag while another one disables it, the disable wins.
template <typename Face>
class DisableWinsFlagHandle : public BasicHandle<Face, DisableWinsFlagHandle> {
 public:
  using BasicHandle<Face, DisableWinsFlagHandle>::BasicHandle;
  auto enable() const { return this->template call<void>(CommandCode::dw_flag_enable); }
  auto disable() const { return this->template call<void>(CommandCode::dw_flag_disable); }
  auto get() const { return this->template call<bool>(CommandCode::dw_flag_get); }
};

// A multi-value register. It keeps all concurrent values, and the reader merges them. A write
// replaces the values that its node has seen.
template <typename Face>
class MvRegisterHandle : public BasicHandle<Face, MvRegisterHandle> {
 public:
  using BasicHandle<Face, MvRegisterHandle>::BasicHandle;
  auto set(std::string value) const {
    return this->template call<void>(CommandCode::mv_set, {std::move(value)});
  }
  auto values() const { return this->template call<std::vector<std::string>>(CommandCode::mv_get); }
};

// A JSON document. Concurrent edits of different paths are all kept. Values are JSON text, so any
// JSON library can make and read them. A path is a JSONPath, such as "$.user.name".
template <typename Face>
class JsonHandle : public BasicHandle<Face, JsonHandle> {
 public:
  using BasicHandle<Face, JsonHandle>::BasicHandle;
  // The whole document; nullopt if the key does not exist.
  auto get() const {
    return this->template call<std::optional<std::string>>(CommandCode::json_get);
  }
  // An array of all values that the path matches.
  auto get(std::string_view path) const {
    return this->template redis_read<std::optional<std::string>>("JSON.GET", this->key(), path);
  }
  // Creates or replaces the document. That wins over concurrent edits of the old one.
  auto set(std::string document) const {
    return this->template call<void>(CommandCode::json_set, {std::move(document)});
  }
  // False if the path matches nothing, and names no new member of an object either.
  auto set(std::string_view path, std::string_view value) const {
    return this->template redis<bool>("JSON.SET", this->key(), path, value);
  }
  // Applies a merge patch (RFC 7396).
  auto merge(std::string_view path, std::string_view patch) const {
    return this->template redis<void>("JSON.MERGE", this->key(), path, patch);
  }
  // Returns the number of removed values.
  auto remove(std::string_view path) const {
    return this->template redis<std::int64_t>("JSON.DEL", this->key(), path);
  }
  // Concurrent increments all count. Returns an array of the sums as this node sees them.
  auto add(std::string_view path, std::int64_t delta) const {
    return this->template redis<std::optional<std::string>>("JSON.NUMINCRBY", this->key(), path,
                                                            std::to_string(delta));
  }
  // Appends to each array that the path matches. Returns a list of their new lengths.
  template <Text... Values>
  auto append(std::string_view path, const Values&... values) const {
    return this->template redis<RedisReply>("JSON.ARRAPPEND", this->key(), path, values...);
  }
};

// The functions that Client, AsyncClient and Batch have in common.
template <typename Face>
class Verbs {
 public:
  auto string(std::string key, std::uint8_t db = 0) {
    return StringHandle<Face>(self(), std::move(key), db);
  }
  auto counter(std::string key, std::uint8_t db = 0) {
    return CounterHandle<Face>(self(), std::move(key), db);
  }
  auto set(std::string key, std::uint8_t db = 0) {
    return SetHandle<Face>(self(), std::move(key), db);
  }
  auto remove_wins_set(std::string key, std::uint8_t db = 0) {
    return RemoveWinsSetHandle<Face>(self(), std::move(key), db);
  }
  auto hash(std::string key, std::uint8_t db = 0) {
    return HashHandle<Face>(self(), std::move(key), db);
  }
  auto flag(std::string key, std::uint8_t db = 0) {
    return FlagHandle<Face>(self(), std::move(key), db);
  }
  auto disable_wins_flag(std::string key, std::uint8_t db = 0) {
    return DisableWinsFlagHandle<Face>(self(), std::move(key), db);
  }
  auto mv_register(std::string key, std::uint8_t db = 0) {
    return MvRegisterHandle<Face>(self(), std::move(key), db);
  }

  auto sorted_set(std::string key, std::uint8_t db = 0) {
    return SortedSetHandle<Face>(self(), std::move(key), db);
  }
  auto json(std::string key, std::uint8_t db = 0) {
    return JsonHandle<Face>(self(), std::move(key), db);
  }
  auto list(std::string key, std::uint8_t db = 0) {
    return ListHandle<Face>(self(), std::move(key), db);
  }
  auto stream(std::string key, std::uint8_t db = 0) {
    return StreamHandle<Face>(self(), std::move(key), db);
  }

  auto script(std::string lua, std::uint8_t db = 0) {
    return ScriptHandle<Face>(self(), "EVAL", std::move(lua), db);
  }
  auto function(std::string name, std::uint8_t db = 0) {
    return ScriptHandle<Face>(self(), "FCALL", std::move(name), db);
  }
  // Loads or replaces a library of functions, and returns its name. With shards, only the shard
  // that owns `key` gets it.
  auto load_functions(std::string_view library, std::string key = {}) {
    return self().template call<FromRedis<RedisReply>>(Command{
        CommandCode::redis, 0, std::move(key), texts("FUNCTION", "LOAD", "REPLACE", library), 0});
  }

  // A command of Redis that reads or writes named keys, for example command("GEOADD", "cities",
  // "13.4", "52.5", "Berlin"), or a command for scripts or functions. Commands that wait, such as
  // BLPOP, are refused: use a handle. Returns a RedisReply. An error reply becomes an Error.
  template <Text... Words>
  auto command(const Words&... words) {
    return command(texts(words...));
  }
  auto command(std::vector<std::string> words, std::uint8_t db = 0) {
    return self().template call<FromRedis<RedisReply>>(
        Command{CommandCode::redis, db, {}, std::move(words), 0});
  }
  // The same for a command that only reads. When a connection breaks, the client asks another node.
  template <Text... Words>
  auto query(const Words&... words) {
    return query(texts(words...));
  }
  auto query(std::vector<std::string> words, std::uint8_t db = 0) {
    return self().template call<FromRedis<RedisReply>>(
        Command{CommandCode::redis_read, db, {}, std::move(words), 0});
  }

  auto del(std::string key, std::uint8_t db = 0) {
    return self().template call<bool>(Command{CommandCode::del, db, std::move(key), {}, 0});
  }
  auto exists(std::string key, std::uint8_t db = 0) {
    return self().template call<bool>(Command{CommandCode::exists, db, std::move(key), {}, 0});
  }
  // Returns the type of the key, for example "set", or "none" if the key does not exist.
  auto type(std::string key, std::uint8_t db = 0) {
    return self().template call<std::string>(Command{CommandCode::type, db, std::move(key), {}, 0});
  }
  // Returns a page of the keys that begin with `prefix`, in no useful order. Pass an empty cursor
  // for the first page, then the cursor of the page before.
  auto scan(std::string prefix, std::string cursor, std::int64_t limit = 1'000,
            std::uint8_t db = 0) {
    return self().template call<Page>(
        Command{CommandCode::scan, db, std::move(prefix), {std::move(cursor)}, limit});
  }

 private:
  friend Face;
  Verbs() = default;
  Face& self() { return static_cast<Face&>(*this); }
};

}  // namespace starling

// Encodes plain structs field by field, for values that are both stored and sent: see "Strong keys"
// in docs/internals/peer-protocol.md. `Fields::of` ties the fields of each struct, in their order.
#pragma once

#include <concepts>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "crdt/entry.h"
#include "crdt/varint.h"
#include "wire/shard/slots.h"

namespace starling::wire {

inline constexpr std::uint8_t fields_version = 1;

template <typename T, typename Wanted>
concept Is = std::same_as<std::remove_const_t<T>, Wanted>;

template <typename T>
concept NumberField = std::integral<T> || std::is_enum_v<T>;

// The last field of a message, which a later version has added. Its default value has no bytes, so
// earlier versions can still read such a message.
template <typename T>
struct Trailing {
  T& value;
};

template <typename Fields>
struct FieldWriter {
  template <typename T>
  void put(const T& value) {
    if constexpr (NumberField<T>) {
      put_varint(out, static_cast<std::uint64_t>(value));
    } else {
      std::apply([this](const auto&... field) { (this->put(field), ...); }, Fields::of(value));
    }
  }
  void put(const std::string& bytes) { put_bytes(out, bytes); }
  void put(const VersionVector& vector) { put_version_vector(out, vector); }
  void put(const shard::Slots& slots) { put(slots.text()); }
  template <typename T>
  void put(const std::shared_ptr<const T>& value) {
    put_if_any(value);
  }
  template <typename T>
  void put(const Trailing<T>& last) {
    if (last.value != T{}) {
      put(last.value);
    }
  }
  template <typename T>
  void put(const std::optional<T>& value) {
    put_if_any(value);
  }
  template <typename T>
  void put(const std::vector<T>& values) {
    put(values.size());
    for (const T& value : values) {
      put(value);
    }
  }
  template <typename... Ts>
  void put(const std::variant<Ts...>& value) {
    put(value.index());
    std::visit([this](const auto& one) { this->put(one); }, value);
  }
  void put_if_any(const auto& value) {
    put(static_cast<bool>(value));
    if (value) {
      put(*value);
    }
  }

  std::string out;
};

template <typename Fields>
struct FieldReader {
  template <typename T>
  void get(T& value) {
    if constexpr (NumberField<T>) {
      const std::uint64_t number = in.varint();
      value = static_cast<T>(number);
      if (static_cast<std::uint64_t>(value) != number) {
        in.fail();
      }
    } else {
      auto fields = Fields::of(value);
      std::apply([this](auto&... field) { (this->get(field), ...); }, fields);
    }
  }
  void get(std::string& bytes) { bytes = in.bytes(); }
  void get(VersionVector& vector) { vector = read_version_vector(in); }
  void get(shard::Slots& slots) {
    if (auto parsed = shard::Slots::parse(in.bytes())) {
      slots = std::move(*parsed);
    } else {
      in.fail();
    }
  }
  template <typename T>
  void get(std::shared_ptr<const T>& shared) {
    std::optional<T> value;
    get(value);
    shared = value ? std::make_shared<const T>(std::move(*value)) : nullptr;
  }
  template <typename T>
  void get(Trailing<T>& last) {
    if (!in.at_end()) {
      get(last.value);
    }
  }
  template <typename T>
  void get(std::optional<T>& value) {
    bool is_there = false;
    get(is_there);
    if (is_there) {
      get(value.emplace());
    }
  }
  template <typename T>
  void get(std::vector<T>& values) {
    for (std::uint64_t left = in.count(); left > 0 && in.ok(); --left) {
      get(values.emplace_back());
    }
  }
  template <typename... Ts>
  void get(std::variant<Ts...>& value) {
    const std::uint64_t index = in.varint();
    std::uint64_t place = 0;
    if (!((place++ == index && (get(value.template emplace<Ts>()), true)) || ...)) {
      in.fail();
    }
  }

  ByteReader in;
};

template <typename Fields, typename Value>
[[nodiscard]] std::string encode_fields(const Value& value) {
  FieldWriter<Fields> writer;
  writer.put(fields_version);
  writer.put(value);
  return std::move(writer.out);
}

// nullopt if the bytes are malformed.
template <typename Fields, typename Value>
[[nodiscard]] std::optional<Value> decode_fields(std::string_view bytes) {
  FieldReader<Fields> reader{ByteReader(bytes)};
  if (reader.in.u8() != fields_version) {
    return std::nullopt;
  }
  Value value;
  reader.get(value);
  return reader.in.complete() ? std::optional(std::move(value)) : std::nullopt;
}

}  // namespace starling::wire

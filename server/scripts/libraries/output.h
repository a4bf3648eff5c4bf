#pragma once

#include <cstddef>
#include <cstring>
#include <string_view>

#include <lua.hpp>

namespace starling::scripts {

// The bytes of a string that a library writes. They are in a Lua userdata, which Lua frees after an
// error too. The userdata takes index 1 of the stack and moves the other values up.
class Output {
 public:
  // The max size of the output. It also bounds how long a library runs, since nothing can interrupt
  // it.
  static constexpr std::size_t max_size = 64 * 1024 * 1024;

  explicit Output(lua_State* lua)
      : lua_(lua), data_(static_cast<char*>(lua_newuserdata(lua, capacity_))) {
    lua_insert(lua, 1);
  }

  void add(const void* bytes, std::size_t size) {
    if (size > capacity_ - size_) {
      grow(size);
    }
    std::memcpy(data_ + size_, bytes, size);
    size_ += size;
  }

  void add(char byte) { add(&byte, 1); }

  // Valid until the next change.
  std::string_view text() const { return {data_, size_}; }

  void clear() { size_ = 0; }

  void push_string() { lua_pushlstring(lua_, data_, size_); }

 private:
  void grow(std::size_t size) {
    if (size > max_size - size_) {
      luaL_error(lua_, "result is larger than 64 MB");
    }
    std::size_t capacity = capacity_;
    while (size > capacity - size_) {
      capacity *= 2;
    }
    luaL_checkstack(lua_, 1, "no room for the result");
    void* data = lua_newuserdata(lua_, capacity);
    std::memcpy(data, data_, size_);
    lua_replace(lua_, 1);
    data_ = static_cast<char*>(data);
    capacity_ = capacity;
  }

  lua_State* lua_;
  std::size_t capacity_ = 256;
  std::size_t size_ = 0;
  char* data_;
};

}  // namespace starling::scripts

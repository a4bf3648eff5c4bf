// The allocator of one Lua state, with a limit.
#pragma once

#include <cstddef>
#include <cstdlib>

namespace starling::scripts {

// A step of Lua can copy a string of many megabytes. So the heap calls a function after each few
// megabytes that it has allocated.
// If a block is refused, Lua raises the error "not enough memory". An error outside of a protected
// call ends the process. So the limit holds only while a `Limited` exists, around protected calls.
class Heap {
 public:
  using Tell = void (*)(Heap&);
  Heap(std::size_t limit, Tell tell_of_much) : limit_(limit), tell_of_much_(tell_of_much) {}

  class Limited {
   public:
    explicit Limited(Heap& heap) : heap_(heap) { heap_.is_limited_ = true; }
    ~Limited() { heap_.is_limited_ = false; }
    Limited(const Limited&) = delete;
    Limited& operator=(const Limited&) = delete;

   private:
    Heap& heap_;
  };

  [[nodiscard]] std::size_t used() const { return used_; }
  [[nodiscard]] std::size_t limit() const { return limit_; }

  [[nodiscard]] bool has_room(std::size_t bytes) const {
    return !is_limited_ || (used_ <= limit_ && bytes <= limit_ - used_);
  }

  // The lua_Alloc function; `heap` points to a Heap.
  static void* allocate(void* heap, void* block, std::size_t old_size, std::size_t new_size) {
    Heap& self = *static_cast<Heap*>(heap);
    if (new_size == 0) {
      std::free(block);
      self.used_ -= old_size;
      return nullptr;
    }
    if (new_size > old_size && !self.has_room(new_size - old_size)) {
      return nullptr;
    }
    void* const moved = std::realloc(block, new_size);
    if (moved != nullptr) {
      self.used_ += new_size - old_size;
      constexpr std::size_t much = 4U << 20U;
      self.given_ += new_size;
      if (self.given_ >= much) {
        self.given_ = 0;
        self.tell_of_much_(self);
      }
    }
    return moved;
  }

 private:
  std::size_t limit_;
  Tell tell_of_much_;
  std::size_t used_ = 0;
  std::size_t given_ = 0;  // since the last call of `tell_of_much_`
  bool is_limited_ = false;
};

}  // namespace starling::scripts

// The long commands and scripts that may still write as of the time when they began.
#pragma once

#include <cstdint>
#include <list>

#include "crdt/hybrid_clock.h"

namespace starling::replica {

// A command sees one moment: it numbers stream entries and takes keys as expired by the time of its
// start. So until it ends, this node vouches for no later time (R4.4, R6.2).
// Runs on: main thread.
class OpenWrites {
 public:
  struct Start {
    Hlc promised = 0;  // the command writes with a later timestamp
    std::uint64_t monotonic_us = 0;
  };

  // Keeps one command in the list.
  class Guard {
   public:
    Guard(OpenWrites& writes, Start start)
        : starts_(writes.starts_), own_(starts_.insert(starts_.end(), start)) {}
    Guard(const Guard&) = delete;
    Guard& operator=(const Guard&) = delete;
    ~Guard() { starts_.erase(own_); }

   private:
    std::list<Start>& starts_;
    std::list<Start>::iterator own_;
  };

  // Null if no such command runs.
  [[nodiscard]] const Start* oldest() const { return starts_.empty() ? nullptr : &starts_.front(); }

 private:
  std::list<Start> starts_;
};

}  // namespace starling::replica

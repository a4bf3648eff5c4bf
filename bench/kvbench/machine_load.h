// Tells how busy the machine was with other work, which makes figures worthless.
#pragma once

namespace starling::bench {

// Its figures are percentages of all processors, from its construction until now.
class LoadMeter {
 public:
  LoadMeter() : begin_(read()) {}

  // The time that the hypervisor gave to other machines.
  [[nodiscard]] double steal_percent() const;
  // That time, and the time of all programs but kvbench and its servers. Requires that no server
  // runs at either end: the kernel tells the time of a child once it has ended.
  [[nodiscard]] double foreign_percent() const;

 private:
  struct Seconds {
    double all = 0;
    double idle = 0;
    double stolen = 0;
    double own = 0;
  };
  static Seconds read();

  Seconds begin_;
};

}  // namespace starling::bench

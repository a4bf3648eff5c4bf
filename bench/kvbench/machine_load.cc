#include "bench/kvbench/machine_load.h"

#include <algorithm>
#include <array>
#include <fstream>
#include <numeric>
#include <string>
#include <sys/resource.h>
#include <unistd.h>

namespace starling::bench {
namespace {

double cpu_seconds(int who) {
  rusage usage{};
  ::getrusage(who, &usage);
  return static_cast<double>(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
         static_cast<double>(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6;
}

double percent(double part, double whole) {
  return whole > 0 ? 100 * std::max(part, 0.0) / whole : 0;
}

}  // namespace

LoadMeter::Seconds LoadMeter::read() {
  std::ifstream stat("/proc/stat");
  std::string name;
  stat >> name;
  std::array<double, 8> fields{};  // user nice system idle iowait irq softirq steal
  for (double& field : fields) {
    stat >> field;
    field /= static_cast<double>(::sysconf(_SC_CLK_TCK));
  }
  return {.all = std::accumulate(fields.begin(), fields.end(), 0.0),
          .idle = fields[3] + fields[4],
          .stolen = fields[7],
          .own = cpu_seconds(RUSAGE_SELF) + cpu_seconds(RUSAGE_CHILDREN)};
}

double LoadMeter::steal_percent() const {
  const Seconds now = read();
  return percent(now.stolen - begin_.stolen, now.all - begin_.all);
}

double LoadMeter::foreign_percent() const {
  const Seconds now = read();
  const double all = now.all - begin_.all;
  return percent(all - (now.idle - begin_.idle) - (now.own - begin_.own), all);
}

}  // namespace starling::bench

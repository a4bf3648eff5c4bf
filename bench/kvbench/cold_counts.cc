#include "bench/kvbench/cold_counts.h"

#include <cerrno>
#include <cmath>
#include <cstdint>
#include <fcntl.h>
#include <filesystem>
#include <string>
#include <sys/uio.h>
#include <unistd.h>

#include "bench/kvbench/resp.h"

namespace starling::bench {
namespace {

bool has_no_wait_reads(const std::filesystem::path& file) {
  const int descriptor = ::open(file.c_str(), O_RDONLY | O_CLOEXEC);
  char byte = 0;
  const iovec buffer{&byte, 1};
  const bool is_supported =
      ::preadv2(descriptor, &buffer, 1, 0, RWF_NOWAIT) >= 0 || errno != EOPNOTSUPP;
  ::close(descriptor);
  return is_supported;
}

}  // namespace

std::optional<double> searches_per_cold_read(const Context& context) {
  constexpr int keys = 2000;
  ServerOptions options = context.kvd("kvd", std::nullopt);
  options.flags.emplace_back("--no-preload");
  Server server(context.nursery, options);
  server.start();
  const std::string value(100, 'v');
  RespConnection writer = RespConnection::open(server.port());
  for (int i = 0; i < keys; ++i) {
    writer.must({"SET", std::to_string(i), value});
  }
  server.checkpoint();
  server.stop();
  if (!has_no_wait_reads(server.data_directory() / "FORMAT")) {
    return std::nullopt;
  }
  server.start();
  server.settle();  // it reads the filter of its keys
  const double before = server.metric("starling_state_searches_total");
  RespConnection reader = RespConnection::open(server.port());
  for (int i = 0; i < keys; ++i) {
    reader.must({"GET", std::to_string(i)});
  }
  return std::round((server.metric("starling_state_searches_total") - before) / keys * 100) / 100;
}

}  // namespace starling::bench

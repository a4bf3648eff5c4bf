// The pages of the HTTP listener, as pure functions of the node's status (docs/operate/monitor.md).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "server/runtime/host.h"
#include "server/telemetry/metrics.h"
#include "server/telemetry/node_status.h"

namespace starling::http {

struct Page {
  unsigned status = 200;
  std::string_view content_type = "text/plain; charset=utf-8";
  std::string body;
};

struct Facts {
  StatusBoard::Answer answer;
  ProcessUsage process;
  FileUsage files;
  DiskUsage disk;
  std::uint64_t memory_limit_bytes = 0;  // --memory
  double uptime_seconds = 0;
  double start_unix_seconds = 0;
};

// `brief` is for a visitor who may not read /health: reasons quote no error of the storage or of a
// member, because these may name a key.
enum class Detail : bool { brief, full };

// Liveness: 503 only if the core is stuck, and so the process should be restarted.
[[nodiscard]] Page livez(const StatusBoard::Answer& answer);
// Readiness: 200 if a load balancer should send clients to this node. It does not depend on a
// majority of nodes.
[[nodiscard]] Page readyz(const StatusBoard::Answer& answer, Detail detail = Detail::brief);
// The same, but a full disk does not count.
[[nodiscard]] Page readyz_for_reads(const StatusBoard::Answer& answer,
                                    Detail detail = Detail::brief);
// Like `readyz`, but also 503 while strong keys are unavailable at this node.
[[nodiscard]] Page readyz_for_strong(const StatusBoard::Answer& answer, Detail detail);
[[nodiscard]] Page health(const Facts& facts);
// The faults since the start, in JSON.
[[nodiscard]] Page faults(const StatusBoard::Answer& answer);
// The figures of the last hour, in JSON.
[[nodiscard]] Page history(const StatusBoard::Answer& answer);
[[nodiscard]] Page metrics(const Facts& facts, const Rejections& rejections);

}  // namespace starling::http

#pragma once

#include <chrono>

#include "kv/api/admin/metric_families.h"
#include "kv/config/settings.h"
#include "kv/node/node_storage.h"
#include "kv/telemetry/log/limited_warning.h"
#include "kv/telemetry/trace/tracer.h"

namespace cairn::kv::node {

// The member's tracer, with its log lines and metrics. The store and the replica must outlive it.
class NodeTracing {
 public:
  NodeTracing(const Settings& settings, const NodeStorage& storage, const raft::ReplicaMetrics& replica,
              raft::TlsCredentialsFor peer_credentials);

  [[nodiscard]] trace::Tracer& tracer() { return tracer_; }

  // Logs the slowest request since the last such line, once a second at most.
  void Step(std::chrono::steady_clock::time_point now);
  void AddMetrics(api::MetricFamilies& out);  // Any thread.

 private:
  LimitedWarning export_failed_{"cannot export spans"};
  trace::Tracer tracer_;
  std::chrono::steady_clock::time_point next_line_;
};

}  // namespace cairn::kv::node

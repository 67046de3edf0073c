#pragma once

#include <string>

#include "kv/api/admin/metric_families.h"
#include "kv/api/backend/backend.h"

namespace cairn::kv::api {

// Renders this member's metrics in Prometheus text format 0.0.4. They use etcd's names where possible, so
// that its dashboards and alerts work, and the prefix cairn_ otherwise.
std::string MetricsText(const Backend& backend, HttpPort port);

}  // namespace cairn::kv::api

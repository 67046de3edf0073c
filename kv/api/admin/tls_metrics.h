#pragma once

#include <memory>
#include <vector>

#include "kv/api/admin/metric_families.h"
#include "kv/tls/source.h"

namespace cairn::kv::api {

// Adds the metrics of certificate expiry, rejected connections and reloads. Skips null sources.
void AddTlsMetrics(std::vector<std::shared_ptr<tls::CredentialsSource>> sources, MetricFamilies& out);

}  // namespace cairn::kv::api

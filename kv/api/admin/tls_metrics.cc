#include "kv/api/admin/tls_metrics.h"

namespace cairn::kv::api {

void AddTlsMetrics(std::vector<std::shared_ptr<tls::CredentialsSource>> sources, MetricFamilies& out) {
  std::erase(sources, nullptr);
  out.Begin("cairn_tls_certificate_expiry_timestamp_seconds",
            "Unix time at which the first certificate in a loaded file expires.",
            prometheus::MetricType::Gauge);
  for (const auto& source : sources) {
    const std::shared_ptr<const tls::Credentials> current = source->current();
    for (const auto& [file, expiry] : current->expiries()) {
      out.AddGauge(static_cast<double>(expiry), {{"port", source->port()}, {"file", file}});
    }
  }
  out.Begin("cairn_tls_rejected_connections_total",
            "Failed TLS handshakes, and connections closed because their certificate lost trust.",
            prometheus::MetricType::Counter);
  for (const auto& source : sources) out.AddCounter(source->failures(), {{"port", source->port()}});
  out.Begin("cairn_tls_reload_failing",
            "1 while the TLS files are unusable and the previous ones stay in force.",
            prometheus::MetricType::Gauge);
  for (const auto& source : sources)
    out.AddGauge(source->reload_failing() ? 1 : 0, {{"port", source->port()}});
}

}  // namespace cairn::kv::api

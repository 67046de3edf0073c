#include "kv/api/admin/metric_families.h"

#include <prometheus/text_serializer.h>

#include <sstream>

#include "raft/base/assert.h"

namespace cairn::kv::api {

void MetricFamilies::Begin(const std::string& name, const std::string& help, prometheus::MetricType type) {
  families_.push_back({.name = name, .help = help, .type = type, .metric = {}});
}

prometheus::ClientMetric& MetricFamilies::Add(const Labels& labels) {
  prometheus::ClientMetric& metric = families_.back().metric.emplace_back();
  metric.label.reserve(labels.size());
  for (const auto& [name, value] : labels) metric.label.push_back({name, value});
  return metric;
}

void MetricFamilies::AddGauge(double value, const Labels& labels) { Add(labels).gauge.value = value; }

void MetricFamilies::AddCounter(std::uint64_t value, const Labels& labels) {
  Add(labels).counter.value = static_cast<double>(value);
}

void MetricFamilies::AddHistogram(std::span<const double> upper_bounds, std::span<const std::uint64_t> counts,
                                  double sum, const Labels& labels) {
  CAIRN_ASSERT(counts.size() == upper_bounds.size() + 1, "{} counts for {} bounds", counts.size(),
               upper_bounds.size());
  prometheus::ClientMetric::Histogram& histogram = Add(labels).histogram;
  histogram.bucket.reserve(upper_bounds.size());
  std::uint64_t cumulative = 0;
  for (std::size_t i = 0; i < upper_bounds.size(); ++i) {
    cumulative += counts[i];
    histogram.bucket.push_back({cumulative, upper_bounds[i]});
  }
  histogram.sample_count = cumulative + counts.back();
  histogram.sample_sum = sum;
}

std::string MetricFamilies::Serialize() const {
  std::ostringstream out;
  prometheus::TextSerializer().Serialize(out, families_);
  return std::move(out).str();
}

void AddTlsMetrics(std::vector<std::shared_ptr<tls::CredentialsSource>> sources, MetricFamilies& out) {
  std::erase(sources, nullptr);
  const auto add_times = [&](std::time_t tls::Expiry::* time) {
    for (const auto& source : sources) {
      const std::shared_ptr<const tls::Credentials> current = source->current();
      for (const auto& [file, expiry] : current->expiries())
        out.AddGauge(static_cast<double>(expiry.*time), {{"port", source->port()}, {"file", file}});
    }
  };
  out.Begin("cairn_tls_certificate_expiry_timestamp_seconds",
            "Unix time at which the first certificate in a loaded file expires.",
            prometheus::MetricType::Gauge);
  add_times(&tls::Expiry::end);
  out.Begin("cairn_tls_certificate_warning_timestamp_seconds",
            "Unix time from which a certificate in the file has under 30 days and under a quarter of its "
            "lifetime left.",
            prometheus::MetricType::Gauge);
  add_times(&tls::Expiry::warning);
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

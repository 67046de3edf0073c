#include "cmd/cairn-bench/report/json_report.h"

#include <fmt/format.h>

#include "cmd/cairn-bench/report/text_report.h"
#include "raft/json/json.h"

namespace cairn::bench {
namespace {

using Json = nlohmann::ordered_json;

const char* KeyOrderName(KeyOrder order) {
  switch (order) {
    case KeyOrder::kUniform:
      return "uniform";
    case KeyOrder::kZipf:
      return "zipf";
    case KeyOrder::kSequential:
      break;
  }
  return "sequential";
}

Json LoadAsJson(const LoadOptions& options) {
  Json json;
  json["operation"] = options.operation;
  json["clients"] = options.clients;
  json["channels"] = options.channels;
  json["threads"] = options.threads;
  json["rate"] = options.rate ? Json(*options.rate) : Json();
  json["key_size"] = options.key_size;
  json["value_size"] = options.value_size;
  json["key_space"] = options.key_space;
  json["keys"] = KeyOrderName(options.keys);
  if (options.keys == KeyOrder::kZipf) json["zipf_exponent"] = options.zipf_exponent;
  if (options.operation == "range") json["range_size"] = options.range_size;
  if (options.operation == "mixed") json["read_ratio"] = options.read_ratio;
  if (options.node_leases) json["nodes"] = options.key_space;
  if (options.lean) json["lean"] = true;
  json["serializable"] = options.serializable;
  return json;
}

Json Series(const LoadStats::Series& series) {
  const double seconds = static_cast<double>(series.width()) / 1e9;
  Json json = Json::array();
  for (std::size_t i = 0; i < series.values().size(); ++i) {
    const IntervalStats& interval = series.values()[i];
    json.push_back({{"second", seconds * static_cast<double>(i)},
                    {"operations", interval.latencies.count()},
                    {"p50_us", MicrosAt(interval.latencies, 0.5)},
                    {"p99_us", MicrosAt(interval.latencies, 0.99)},
                    {"max_us", MicrosAt(interval.latencies, 1)},
                    {"errors", interval.errors}});
  }
  return json;
}

}  // namespace

Json JsonReport(const Measurement& measurement) {
  const Histogram& latencies = measurement.total.latencies;
  Json json = LoadAsJson(measurement.options);
  json["operations"] = latencies.count();
  json["seconds"] = measurement.seconds;
  if (measurement.options.operation == "kubernetes")
    json["watch_lag_seconds"] = measurement.watch_lag_seconds;
  json["per_second"] = measurement.PerSecond();
  json["reached_rate"] = measurement.ReachedRate();
  json["errors"] = measurement.total.errors;
  json["unsent"] = measurement.stats.unsent();
  json["mean_us"] = Micros(latencies.mean());
  for (const Percentile& percentile : kPercentiles) {
    json[fmt::format("{}_us", percentile.name)] = MicrosAt(latencies, percentile.quantile);
  }
  json["max_us"] = Micros(static_cast<double>(latencies.max()));
  // With these, a script can compute the percentiles of several runs together.
  Json& permilles = json["permilles_us"];
  for (int permille = 1; permille <= 1000; ++permille)
    permilles.push_back(MicrosAt(latencies, permille / 1000.0));
  json["client_cpu_us_per_op"] = measurement.CpuPerOperation(measurement.cpu_seconds);
  json["client_peak_bytes"] = measurement.peak_bytes;
  json["client_busiest_thread"] = measurement.busiest_thread;
  json["servers"] = Json::array();
  for (const ServerUsage& server : measurement.servers) {
    json["servers"].push_back({{"name", server.name},
                               {"pid", server.process},
                               {"cpu_us_per_op", measurement.CpuPerOperation(server.cpu_seconds)},
                               {"peak_bytes", server.peak_bytes}});
  }
  json["series"] = Series(measurement.stats.series());
  json["error_texts"] = measurement.stats.error_texts();
  json["warnings"] = WarningsOf(measurement);
  return json;
}

std::string JsonLine(const nlohmann::ordered_json& json) { return DumpJson(json) + '\n'; }

}  // namespace cairn::bench

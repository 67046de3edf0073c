#include "cmd/cairn-bench/report/html_report.h"

#include <fmt/format.h>

#include <cerrno>
#include <cmath>
#include <fstream>

#include "cmd/cairn-bench/report/page_files.h"
#include "cmd/cairn-bench/report/text_report.h"
#include "raft/base/errno_text.h"

namespace cairn::bench {
namespace {

using Json = nlohmann::ordered_json;

// The latency CDF, with twenty points per nine (90 %, 99 %, ...), up to the second slowest request.
Json Curve(const Histogram& latencies) {
  constexpr double kPerNine = 20;
  constexpr double kMaxNines = 5;
  const double nines =
      std::min(kMaxNines, std::log10(std::max<double>(1, static_cast<double>(latencies.count()))));
  Json curve = Json::array();
  for (double point = 0; point <= nines * kPerNine; ++point) {
    const double quantile = 1 - std::pow(10, -point / kPerNine);
    curve.push_back({MicrosAt(latencies, quantile), quantile});
  }
  return curve;
}

// A time series in the format of jepsen/report/time_chart.js.
Json Level(const LoadStats::Series& series) {
  Json ok = Json::array();
  Json fail = Json::array();
  Json p50 = Json::array();
  Json p99 = Json::array();
  Json max = Json::array();
  for (const IntervalStats& interval : series.values()) {
    const Histogram& latencies = interval.latencies;
    const auto micros = [&latencies](double quantile) {
      return latencies.count() > 0 ? Json(MicrosAt(latencies, quantile)) : Json();
    };
    ok.push_back(latencies.count());
    fail.push_back(interval.errors);
    p50.push_back(micros(0.5));
    p99.push_back(micros(0.99));
    max.push_back(micros(1));
  }
  const Json unknown(series.values().size(), 0);
  return {{"slice", Micros(static_cast<double>(series.width()))},
          {"ok", ok},
          {"fail", fail},
          {"unknown", unknown},
          {"p50", p50},
          {"p99", p99},
          {"max", max}};
}

Json RunData(const Measurement& measurement) {
  const Histogram& latencies = measurement.total.latencies;
  Json percentiles = Json::array();
  for (const double quantile : {0.5, 0.99, 0.999, 0.9999, 1.0})
    percentiles.push_back(MicrosAt(latencies, quantile));
  return {{"name", measurement.servers.empty() ? "the server" : measurement.servers.front().name},
          {"per_second", measurement.PerSecond()},
          {"percentiles", percentiles},
          {"errors", measurement.total.errors},
          {"server_cpu", measurement.servers.empty()
                             ? Json()
                             : Json(measurement.CpuPerOperation(measurement.ServerCpuSeconds()))},
          {"client_cpu", measurement.CpuPerOperation(measurement.cpu_seconds)},
          {"curve", Curve(latencies)},
          {"levels", Json::array({Level(measurement.stats.series())})}};
}

}  // namespace

Json PageData(const Measurement& measurement) {
  return {{"headline",
           fmt::format("{}: {:.0f} operations/s, median latency {:.2f} ms", measurement.options.operation,
                       measurement.PerSecond(), MicrosAt(measurement.total.latencies, 0.5) / 1000)},
          {"ran", fmt::format("Measured for {:.1f} s by cairn-bench.", measurement.seconds)},
          {"warnings", WarningsOf(measurement)},
          {"description", Describe(measurement.options)},
          {"run", RunData(measurement)}};
}

absl::Status WritePage(const std::string& path, const nlohmann::ordered_json& data, std::string_view text) {
  const std::string title = data.at("headline").get<std::string>();
  std::ofstream file(path, std::ios::binary);
  file << jepsen::report::HtmlPage(kPageFiles, title, text, data) << std::flush;
  if (!file) return absl::UnavailableError(fmt::format("cannot write {}: {}", path, ErrnoText(errno)));
  return absl::OkStatus();
}

}  // namespace cairn::bench

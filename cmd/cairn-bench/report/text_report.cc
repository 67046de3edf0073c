#include "cmd/cairn-bench/report/text_report.h"

#include <fmt/format.h>

#include <string_view>

namespace cairn::bench {
namespace {

constexpr double kBusy = 0.9;

}  // namespace

std::vector<std::string> WarningsOf(const Measurement& measurement) {
  std::vector<std::string> warnings;
  const LoadOptions& options = measurement.options;
  if (measurement.busiest_thread > kBusy) {
    warnings.emplace_back(
        "a thread of cairn-bench computed, or waited for a core, for more than 90 % of the time: the server "
        "may "
        "be faster than this. Give it more with --threads, or a machine of its own");
  }
  if (!measurement.ReachedRate()) {
    warnings.push_back(
        fmt::format("the rate was not reached: {:.0f} of {:.0f} a second. Requests waited for an idle "
                    "client, and latencies include that wait; with more --clients, more are in flight",
                    measurement.PerSecond(), *options.rate));
  }
  if (measurement.watch_lag_seconds > measurement.seconds / 10) {
    warnings.push_back(fmt::format("watches were {:.2f} s behind at the end, which counts as part of the run",
                                   measurement.watch_lag_seconds));
  }
  if (measurement.stats.not_found() > 0) {
    const bool reads = options.operation != "keep-alive" && options.operation != "txn";
    warnings.push_back(fmt::format(
        "{} of {} responses lacked the requested data{}", measurement.stats.not_found(),
        measurement.total.latencies.count(),
        reads ? fmt::format(
                    ": write the keys first, with 'cairn-bench put --keys sequential --total {}' and the "
                    "same --key-size and --key-space",
                    options.key_space)
              : ""));
  }
  return warnings;
}

namespace {

std::string_view Plural(int count) { return count == 1 ? "" : "s"; }

std::string DescribeKeys(const LoadOptions& options) {
  std::string keys = fmt::format("{} keys of {} bytes", options.key_space, options.key_size);
  switch (options.keys) {
    case KeyOrder::kUniform:
      return keys;
    case KeyOrder::kZipf:
      return fmt::format("{}, popular by zipf {}", keys, options.zipf_exponent);
    case KeyOrder::kSequential:
      break;
  }
  return fmt::format("{}, in order", keys);
}

std::string DescribeOperation(const LoadOptions& options) {
  const std::string& name = options.operation;
  if (name == "watch") return fmt::format("; values of {} bytes", options.value_size);
  if (name == "kubernetes") {
    return fmt::format(
        "; {} {}; {}", options.key_space, options.node_leases ? "node Leases" : "objects of 2 to 8 KiB",
        options.compact_every ? fmt::format("compaction every {} ms", options.compact_every->count())
                              : "no compaction");
  }
  if (name == "grant" || name == "keep-alive") return "";
  std::string text = fmt::format("; {}", DescribeKeys(options));
  if (name == "range") text += fmt::format(", {} at a time", options.range_size);
  if (name == "mixed") text += fmt::format("; {:.0f} % reads", options.read_ratio * 100);
  if (name == "get" || name == "range") {
    text += options.serializable ? "; serializable" : "; linearizable";
  } else {
    text += fmt::format("; values of {} bytes", options.value_size);
  }
  if (options.session) text += "; in sessions";
  if (options.pipeline > 0) text += fmt::format("; {} in a message", options.pipeline);
  if (options.watchers > 0) text += fmt::format("; measured are the events of {} watchers", options.watchers);
  return text;
}

constexpr double kMebibyte = 1 << 20;

std::string UsageLine(std::string_view label, double cpu_per_operation, std::int64_t peak_bytes) {
  return fmt::format("  {:<24} {:>8.1f} us CPU per operation, at most {:.0f} MiB of memory\n", label,
                     cpu_per_operation, static_cast<double>(peak_bytes) / kMebibyte);
}

}  // namespace

std::string Describe(const LoadOptions& options) {
  const std::string pace =
      options.rate ? fmt::format("{:.0f} requests a second from up to ", *options.rate) : "";
  return fmt::format("{}: {}{} client{} on {} channel{}, {} thread{}{}", options.operation, pace,
                     options.clients, Plural(options.clients), options.channels, Plural(options.channels),
                     options.threads, Plural(options.threads), DescribeOperation(options));
}

std::string TextReport(const Measurement& measurement) {
  const Histogram& latencies = measurement.total.latencies;
  std::string out = fmt::format("{}\n\n", Describe(measurement.options));
  out += fmt::format("  operations      {:>12}\n", latencies.count());
  out += fmt::format("  per second      {:>12.0f}   for {:.2f} s\n", measurement.PerSecond(),
                     measurement.seconds);
  out += fmt::format("  errors          {:>12}\n", measurement.total.errors);
  out += fmt::format("  latency mean    {:>12.1f} us\n", Micros(latencies.mean()));
  for (const Percentile& percentile : kPercentiles) {
    out += fmt::format("          {:<7} {:>12.1f} us\n", percentile.name,
                       MicrosAt(latencies, percentile.quantile));
  }
  out += fmt::format("          max     {:>12.1f} us\n\n", Micros(static_cast<double>(latencies.max())));
  for (const ServerUsage& server : measurement.servers) {
    out += UsageLine(fmt::format("{} ({})", server.name, server.process),
                     measurement.CpuPerOperation(server.cpu_seconds), server.peak_bytes);
  }
  out += UsageLine("cairn-bench itself", measurement.CpuPerOperation(measurement.cpu_seconds),
                   measurement.peak_bytes);
  for (const auto& [text, count] : measurement.stats.error_texts()) {
    out += fmt::format("\n  Error, {} of them: {}\n", count, text);
  }
  for (const std::string& warning : WarningsOf(measurement))
    out += fmt::format("\n  Warning: {}.\n", warning);
  return out;
}

}  // namespace cairn::bench

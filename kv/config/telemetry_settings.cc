#include "kv/config/telemetry_settings.h"

#include <absl/strings/ascii.h>
#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <set>

#include "kv/config/urls.h"
#include "kv/config/yaml_document.h"

namespace cairn::kv {
namespace {

std::vector<std::string> LogOutputsOf(const std::string& list) {
  std::vector<std::string> outputs;
  for (const absl::string_view part : absl::StrSplit(list, ',', absl::SkipWhitespace())) {
    std::string output(absl::StripPrefix(absl::StripAsciiWhitespace(part), "file://"));
    // Under systemd these are sockets, which cannot be opened by path.
    if (output == "default" || output == "/dev/stderr") output = "stderr";
    if (output == "/dev/stdout") output = "stdout";
    if (!std::ranges::contains(outputs, output)) outputs.push_back(std::move(output));
  }
  if (outputs.empty()) outputs.emplace_back("stderr");
  return outputs;
}

void ApplyAuditFlags(const FlagValues& flags, AuthOptions& auth) {
  std::set<std::string> prefixes;
  // Only a prefix is meant by `/app/*`, and taking the star literally would record nothing.
  for (const std::string& prefix : SplitAtCommas(flags.Text("audit-prefix", "")))
    prefixes.emplace(absl::StripSuffix(prefix, "*"));
  auth.audit_prefixes.assign(prefixes.begin(), prefixes.end());
  const std::string outputs = flags.Text("audit-log", "");
  if (!outputs.empty() || !prefixes.empty()) auth.audit_outputs = LogOutputsOf(outputs);
}

absl::Status ApplyLogRotation(const std::string& json, Settings& settings) {
  LogSettings& log = settings.log;
  log.rotate_bytes = 100 << 20;
  const auto malformed = [] {
    return absl::InvalidArgumentError(
        R"(--log-rotation-config-json should look like {"maxsize": 100, "maxbackups": 5})");
  };
  const auto root = ParseYamlDocument(json);
  if (!root.ok() || (*root)->kind != YamlNode::Kind::kMapping) return malformed();
  const auto& items = (*root)->items;
  for (std::size_t i = 0; i + 1 < items.size(); i += 2) {
    const std::string key = absl::AsciiStrToLower(items[i]->text);
    const YamlNode& value = *items[i + 1];
    const bool known = key == "maxsize" || key == "maxbackups";
    // Null is skipped only for known keys: the typo {maxsize:1} parses as an unknown key without a value.
    if (value.text == "0" || value.text == "false" || (known && value.kind == YamlNode::Kind::kNull))
      continue;
    std::uint32_t number = 0;
    if (!known) {
      settings.warnings.push_back(
          fmt::format("--log-rotation-config-json: {} has no effect", items[i]->text));
    } else if (!absl::SimpleAtoi(value.text, &number)) {
      return malformed();
    } else if (key == "maxsize") {
      log.rotate_bytes = std::size_t{number} << 20;
    } else {
      log.rotated_files = std::min<std::size_t>(number, log.rotated_files);
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status ApplyLogFlags(const FlagValues& flags, Settings& settings) {
  LogSettings& log = settings.log;
  struct Level {
    std::string_view name;
    LogLevel level;
  };
  constexpr auto kLevels = std::to_array<Level>({{"debug", LogLevel::kDebug},
                                                 {"info", LogLevel::kInfo},
                                                 {"warn", LogLevel::kWarning},
                                                 {"warning", LogLevel::kWarning},
                                                 {"error", LogLevel::kError},
                                                 {"dpanic", LogLevel::kFatal},
                                                 {"panic", LogLevel::kFatal},
                                                 {"fatal", LogLevel::kFatal}});
  const std::string name = absl::AsciiStrToLower(flags.Text("log-level", "info"));
  const auto level =
      std::find_if(kLevels.begin(), kLevels.end(), [&](const Level& each) { return each.name == name; });
  if (level == kLevels.end()) {
    return absl::InvalidArgumentError(
        fmt::format("--log-level is '{}'; it is one of debug, info, warn, error, panic, fatal", name));
  }
  log.level = level->level;

  // etcd's loggers are zap and capnslog. Here the flag only selects the default log format.
  const std::string logger = flags.Text("logger", "zap");
  if (logger != "zap" && logger != "capnslog" && logger != "text" && logger != "json") {
    return absl::InvalidArgumentError(
        fmt::format("--logger is '{}'; it is one of zap, capnslog, text, json", logger));
  }
  const std::string format = flags.Text("log-format", logger == "json" ? "json" : "text");
  if (format != "text" && format != "console" && format != "json") {
    return absl::InvalidArgumentError(fmt::format("--log-format is '{}'; it is either text or json", format));
  }
  log.format = format == "json" ? LogFormat::kJson : LogFormat::kText;

  log.outputs = LogOutputsOf(flags.Text("log-outputs", ""));
  ApplyAuditFlags(flags, settings.auth);
  if (!flags.Switch("enable-log-rotation")) return absl::OkStatus();
  return ApplyLogRotation(flags.Text("log-rotation-config-json", "{}"), settings);
}

namespace {

// Zero keeps the default: etcd's generated configuration files have it for "not set".
void ApplyThreshold(const FlagValues& flags, std::string_view flag, std::chrono::milliseconds& threshold) {
  constexpr std::int64_t kYearMs = std::int64_t{365} * 24 * 3'600'000;
  if (const std::int64_t given = flags.Milliseconds(flag, 0); given > 0)
    threshold = std::chrono::milliseconds(std::min(given, kYearMs));
}

}  // namespace

absl::Status ApplyTracingFlags(const FlagValues& flags, Settings& settings) {
  TraceOptions& trace = settings.trace;
  settings.pprof = flags.Switch("enable-pprof");
  ApplyThreshold(flags, "warning-unary-request-duration", trace.slow_request);
  ApplyThreshold(flags, "warning-apply-duration", trace.slow_execution);
  if (!flags.Switch("enable-distributed-tracing")) return absl::OkStatus();
  const std::int64_t rate = flags.Number("distributed-tracing-sampling-rate", 0);
  if (rate < 0 || rate > kSampleAll) {
    return absl::InvalidArgumentError(fmt::format(
        "--distributed-tracing-sampling-rate is {}; it counts requests per million, from 0 to 1000000",
        rate));
  }
  trace.collector = flags.Text("distributed-tracing-address", "localhost:4317");
  if (trace.collector.starts_with("http://") || trace.collector.starts_with("https://")) {
    trace.collector.clear();  // etcd starts too.
    settings.warnings.emplace_back(
        "tracing is off: --distributed-tracing-address takes HOST:PORT, for OTLP/gRPC without TLS");
  }
  trace.samples_per_million = static_cast<std::uint32_t>(rate);
  trace.service_name = flags.Text("distributed-tracing-service-name", "etcd");
  trace.instance_id = flags.Text("distributed-tracing-instance-id", settings.name);
  return absl::OkStatus();
}

}  // namespace cairn::kv

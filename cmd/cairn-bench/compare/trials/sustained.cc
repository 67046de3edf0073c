#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include "cmd/cairn-bench/compare/load_driver.h"
#include "cmd/cairn-bench/compare/trials/trials.h"
#include "raft/base/status.h"

namespace cairn::bench {
namespace {

constexpr int kSustainedParts = 10;

// Runs `load` kSustainedParts times. After each it compacts as Kubernetes does, up to the end of the one
// before.
absl::Status RunWithCompaction(const Servers& servers, LoadDriver& driver, LoadOptions load,
                               absl::FunctionRef<void(int part, Measurement)> record) {
  kv::client::Client client(servers.endpoints());
  kv::client::CallOptions call;
  call.timeout = call.attempt_timeout = load.timeout = std::chrono::minutes(1);
  etcdserverpb::CompactionRequest compaction;
  load.warm_up = {};
  for (int part = 1; part <= kSustainedParts; ++part, ++load.seed) {
    CAIRN_ASSIGN_OR_RETURN(Measurement measured,
                           driver.Run(fmt::format("part {} of {}", part, kSustainedParts), load));
    record(part, std::move(measured));
    if (compaction.revision() > 0) CAIRN_RETURN_IF_ERROR(client.kv().Compact(compaction, call).status());
    CAIRN_ASSIGN_OR_RETURN(const auto status, client.maintenance().Status(0, call));
    compaction.set_revision(status.header().revision());
  }
  return absl::OkStatus();
}

double BytesBelow(const std::string& directory) {
  double bytes = 0;
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator file(directory, error), end; !error && file != end;
       file.increment(error)) {
    std::error_code removed;
    const std::uintmax_t size = file->file_size(removed);
    if (!removed) bytes += static_cast<double>(size);
  }
  return bytes;
}

absl::Status MeasureSustainedPuts(BenchTarget target, const TrialContext& context) {
  const CompareOptions& options = context.options;
  CAIRN_ASSIGN_OR_RETURN(const auto servers, StartServers(target, options, context.directory));
  LoadDriver driver("sustained puts", target, servers->endpoints(), context.comparison);
  LoadOptions load = OptionsOf(ComparedLoad::kPutPeak, options);
  load.duration = std::chrono::milliseconds(1000 * options.sustained_put_seconds / kSustainedParts);
  double first_rate = 0;
  return RunWithCompaction(*servers, driver, load, [&](int part, const Measurement& measured) {
    if (part == 1) first_rate = measured.PerSecond();
    fmt::print(stderr, "Sustained puts, {}, part {}: {:.0f}/s, {:.2f} of the first\n", NameOf(target), part,
               measured.PerSecond(), measured.PerSecond() / first_rate);
    driver.Record(ComparedLoad::kPutEachPart, measured);
  });
}

}  // namespace

absl::Status RunSustainedPutTrial(const TrialContext& context) {
  if (context.options.sustained_put_seconds == 0) return absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(MeasureSustainedPuts(BenchTarget::kCairn, context));
  return MeasureSustainedPuts(BenchTarget::kEtcd, context);
}

absl::Status RunLargeStoreTrial(const TrialContext& context) {
  const CompareOptions& options = context.options;
  if (options.large_store_mb == 0) return absl::OkStatus();
  const std::int64_t live_bytes = options.large_store_mb * 1'000'000;
  std::error_code unknown;  // On error the free space is reported as unlimited.
  if (std::cmp_less(std::filesystem::space(context.directory, unknown).available, 2 * live_bytes))
    return absl::ResourceExhaustedError("it needs twice --large-store-mb of disk: name another with --data");
  CAIRN_ASSIGN_OR_RETURN(const auto servers,
                         StartServers(BenchTarget::kCairnSingle, options, context.directory));
  LoadDriver driver("large store", BenchTarget::kCairnSingle, servers->endpoints(), context.comparison);
  LoadOptions load = OptionsOf(ComparedLoad::kPutLargeStore, options);
  load.key_space = live_bytes / static_cast<std::int64_t>(load.key_size + load.value_size);
  load.timeout = std::chrono::minutes(1);
  CAIRN_RETURN_IF_ERROR(driver.Fill(load).status());
  load.total = std::max<std::int64_t>(load.key_space / 2 / kSustainedParts, 1);
  double peak_bytes = 0;
  return RunWithCompaction(*servers, driver, load, [&](int part, Measurement measured) {
    peak_bytes = std::max(peak_bytes, BytesBelow(context.directory));
    measured.disk_per_live_byte = peak_bytes / static_cast<double>(live_bytes);
    if (part == kSustainedParts) driver.Record(ComparedLoad::kPutLargeStore, std::move(measured));
  });
}

namespace {

constexpr std::uintmax_t kBytesPerKey = 1500;  // For three members, including compaction overhead.

absl::Status CheckFreeSpace(const TrialContext& context) {
  const std::uintmax_t needed = static_cast<std::uintmax_t>(context.options.most_keys) * kBytesPerKey;
  std::error_code unknown;  // On error the free space is reported as unlimited.
  if (std::filesystem::space(context.directory, unknown).available >= needed) return absl::OkStatus();
  return absl::ResourceExhaustedError(fmt::format(
      "it needs {} MiB of disk: name another with --data, or fewer keys with --most-keys", needed >> 20));
}

absl::Status FillAndPut(LoadDriver& driver, ComparedLoad uniform, ComparedLoad zipf,
                        const CompareOptions& options) {
  CAIRN_RETURN_IF_ERROR(driver.Fill(Pipelined(OptionsOf(uniform, options))).status());
  CAIRN_RETURN_IF_ERROR(driver.Measure(zipf, OptionsOf(zipf, options)));
  return driver.Measure(uniform, OptionsOf(uniform, options));
}

}  // namespace

absl::Status RunGrowthTrial(const TrialContext& context) {
  if (context.options.most_keys == 0) return absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(CheckFreeSpace(context));
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<Servers> servers,
                         StartServers(BenchTarget::kCairn, context.options, context.directory));
  LoadDriver driver("growth", BenchTarget::kCairn, servers->endpoints(), context.comparison);
  CompareOptions options = context.options;
  options.duration *= 4;  // Long enough to include index flushes.
  // Excludes the prefill's compaction backlog and cold index reads from the first load.
  options.warm_up = options.duration;
  CAIRN_RETURN_IF_ERROR(FillAndPut(driver, ComparedLoad::kPutSmall, ComparedLoad::kPutSmallZipf, options));
  return FillAndPut(driver, ComparedLoad::kPutGrown, ComparedLoad::kPutGrownZipf, options);
}

}  // namespace cairn::bench

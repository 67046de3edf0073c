#include <fmt/format.h>

#include <filesystem>
#include <system_error>

#include "cmd/cairn-bench/compare/load_driver.h"
#include "cmd/cairn-bench/compare/trials/trials.h"
#include "raft/base/status.h"

namespace cairn::bench {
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

#include <fmt/format.h>

#include <filesystem>
#include <system_error>

#include "cmd/cairn-bench/compare/meter.h"
#include "cmd/cairn-bench/compare/trials.h"
#include "raft/base/status.h"

namespace cairn::bench {
namespace {

constexpr std::uintmax_t kBytesPerKey = 1500;  // For three members, including compaction overhead.

absl::Status CheckRoom(const TrialGround& ground) {
  const std::uintmax_t needed = static_cast<std::uintmax_t>(ground.options.most_keys) * kBytesPerKey;
  std::error_code unknown;  // On error the free space is reported as unlimited.
  if (std::filesystem::space(ground.directory, unknown).available >= needed) return absl::OkStatus();
  return absl::ResourceExhaustedError(fmt::format(
      "it needs {} MiB of disk: name another with --data, or fewer keys with --most-keys", needed >> 20));
}

absl::Status FillAndPut(Meter& meter, Load uniform, Load zipf, const CompareOptions& options) {
  CAIRN_RETURN_IF_ERROR(meter.Fill(Pipelined(OptionsOf(uniform, options))).status());
  CAIRN_RETURN_IF_ERROR(meter.Measure(zipf, OptionsOf(zipf, options)));
  return meter.Measure(uniform, OptionsOf(uniform, options));
}

}  // namespace

absl::Status TryGrowth(const TrialGround& ground) {
  if (ground.options.most_keys == 0) return absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(CheckRoom(ground));
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<Servers> servers,
                         StartServers(Contender::kCairn, ground.options, ground.directory));
  Meter meter("growth", Contender::kCairn, servers->endpoints(), ground.comparison);
  CompareOptions options = ground.options;
  options.duration *= 4;  // Long enough to include index flushes.
  // Excludes the prefill's compaction backlog and cold index reads from the first load.
  options.warm_up = options.duration;
  CAIRN_RETURN_IF_ERROR(FillAndPut(meter, Load::kPutSmall, Load::kPutSmallZipf, options));
  return FillAndPut(meter, Load::kPutGrown, Load::kPutGrownZipf, options);
}

}  // namespace cairn::bench

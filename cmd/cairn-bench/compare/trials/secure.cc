#include <unistd.h>

#include <array>
#include <utility>

#include "cmd/cairn-bench/compare/load_driver.h"
#include "cmd/cairn-bench/compare/load_user.h"
#include "cmd/cairn-bench/compare/scoped_directory.h"
#include "cmd/cairn-bench/compare/trials/trials.h"
#include "raft/base/status.h"

namespace cairn::bench {
namespace {

absl::StatusOr<Measurement> MeasureNewCluster(ComparedLoad load, const TrialContext& context) {
  CompareOptions options = context.options;
  options.secure = load == ComparedLoad::kPutSecure;
  sync();
  CAIRN_ASSIGN_OR_RETURN(const ScopedDirectory data, ScopedDirectory::Make(context.directory + "/nodes"));
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<Servers> servers,
                         StartServers(BenchTarget::kCairn, options, data.path()));
  LoadOptions puts = OptionsOf(load, options);
  if (options.secure) {
    puts.user = kLoadUser;
    puts.password = kLoadPassword;
  }
  return LoadDriver("TLS and auth", BenchTarget::kCairn, servers->endpoints(), context.comparison)
      .Run(NameOf(load), std::move(puts));
}

}  // namespace

absl::Status RunSecureTrial(const TrialContext& context) {
  if (context.options.secure) return absl::OkStatus();  // Every load logs in.
  std::array order = {ComparedLoad::kPutSecure, ComparedLoad::kPutPlain};
  for (int round = 0; round < context.options.secure_rounds; ++round) {
    CAIRN_ASSIGN_OR_RETURN(Measurement first, MeasureNewCluster(order[0], context));
    CAIRN_ASSIGN_OR_RETURN(Measurement second, MeasureNewCluster(order[1], context));
    context.comparison.measurements[{BenchTarget::kCairn, order[0]}].push_back(std::move(first));
    context.comparison.measurements[{BenchTarget::kCairn, order[1]}].push_back(std::move(second));
    std::swap(order[0], order[1]);
  }
  return absl::OkStatus();
}

}  // namespace cairn::bench

#include <chrono>
#include <cstdint>

#include "cmd/cairn-bench/compare/load_driver.h"
#include "cmd/cairn-bench/compare/trials/trials.h"
#include "cmd/cairn-bench/load/grant_leases.h"
#include "jepsen/cluster/interrupt.h"
#include "kv/client/client.h"
#include "raft/base/status.h"

namespace cairn::bench {
namespace {

constexpr int kSlowestGrantsPerSecond = 4000;

absl::Status AwaitRevision(kv::client::Client& client, std::int64_t revision, Clock::time_point deadline) {
  etcdserverpb::RangeRequest request;
  request.set_key("health");
  while (Clock::now() < deadline) {
    CAIRN_ASSIGN_OR_RETURN(const auto response, client.kv().Get(request));
    if (response.header().revision() >= revision) return absl::OkStatus();
    if (!jepsen::Pause(std::chrono::milliseconds(10))) return absl::CancelledError("interrupted");
  }
  return absl::DeadlineExceededError("the leases did not expire");
}

}  // namespace

absl::Status RunLeaseExpiryTrial(const TrialContext& context) {
  const int leases = context.options.expiring_leases;
  if (leases == 0) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<Servers> servers,
                         StartServers(BenchTarget::kCairn, context.options, context.directory));
  const Clock::time_point end = Clock::now() + std::chrono::seconds(10 + leases / kSlowestGrantsPerSecond);
  CAIRN_RETURN_IF_ERROR(GrantLeases(servers->endpoints(), leases, /*keys=*/1, end));
  kv::client::Client client(servers->endpoints());
  // Each key's put and deletion take one revision.
  CAIRN_RETURN_IF_ERROR(AwaitRevision(client, 1 + 2 * std::int64_t{leases}, end + std::chrono::minutes(10)));
  const Clock::duration took = Clock::now() - end;
  context.comparison.measurements[{BenchTarget::kCairn, ComparedLoad::kLeasesExpired}].push_back(
      MeasurementOf({&took, 1}));
  return absl::OkStatus();
}

}  // namespace cairn::bench

#include "kv/api/services/raise_version.h"

#include <string>

#include "cairn/command.pb.h"
#include "raft/base/status.h"

namespace cairn::kv::api {

Task RaiseClusterVersion(UnaryCall& call, ClusterVersion version) {
  const auto ask_members = [version](Backend& backend) -> absl::StatusOr<KvResult> {
    if (backend.deps.cluster.check_support)
      CAIRN_RETURN_IF_ERROR(backend.deps.cluster.check_support(version));
    return KvResult();
  };
  CAIRN_CO_RETURN_IF_ERROR(co_await call.RunOn(call.backend().auth_worker, ask_members));
  v1::RaiseClusterVersion raise;
  raise.set_version(version);
  const std::string body = raise.SerializeAsString();
  CAIRN_CO_RETURN_IF_ERROR(
      co_await call.Propose(CommandKind::kRaiseClusterVersion, body, ProposeAs::kServer));
  co_return call.CheckCancelled();
}

}  // namespace cairn::kv::api

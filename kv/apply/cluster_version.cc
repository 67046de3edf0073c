#include <fmt/format.h>

#include "cairn/command.pb.h"
#include "kv/apply/request.h"

namespace cairn::kv {

absl::StatusOr<std::unique_ptr<KvResult>> ApplyRaiseClusterVersion(ApplyContext& context,
                                                                   std::string_view body) {
  const auto request = ParseBody<v1::RaiseClusterVersion>(body);
  if (!request)
    return RejectedResult(context, absl::InvalidArgumentError("the cluster version cannot be decoded"));
  if (request->version() > kSupportedClusterVersion) {
    return absl::FailedPreconditionError(
        fmt::format("entry {} raises the cluster version to {}, and this version of cairn supports {}: start "
                    "a newer one on this data directory",
                    context.index, request->version(), kSupportedClusterVersion));
  }
  if (request->version() > context.writer.cluster_version())
    context.writer.RaiseClusterVersion(request->version());
  return FinishResult(context, MessageWriter(context.pin_bytes));
}

}  // namespace cairn::kv

#include <absl/status/statusor.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>

#include "cairn/command.pb.h"
#include "kv/apply/request.h"

namespace cairn::kv {

absl::StatusOr<std::unique_ptr<KvResult>> ApplyDeclareSize(ApplyContext& context, std::string_view body) {
  const auto request = ParseBody<v1::DeclareSize>(body);
  if (!request || request->size() == 0)
    return RejectedResult(context, absl::InvalidArgumentError("the declared size cannot be decoded"));
  Members members = context.writer.members();
  if (!request->initial()) {
    members.declared_size = request->size();
  } else if (members.declared_size == 0) {
    members.declared_size =
        std::max(request->size(), static_cast<std::uint32_t>(members.config.voters.size()));
  }
  if (context.writer.cluster_version() < kClusterVersionWithSize)
    context.writer.RaiseClusterVersion(kClusterVersionWithSize);
  context.writer.SetMembers(std::move(members));
  return FinishResult(context, MessageWriter(context.pin_bytes));
}

}  // namespace cairn::kv

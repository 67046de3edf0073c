#include "kv/api/services/session_service.h"

#include <algorithm>

#include "cairn/command.pb.h"
#include "cairn/session.pb.h"
#include "kv/api/services/lease_service.h"
#include "kv/api/services/results.h"
#include "kv/apply/validate.h"
#include "kv/model/errors.h"

namespace cairn::kv::api {
namespace {

constexpr std::int64_t kUsualTtlSeconds = 60;

}  // namespace

void ServeSessionOpen(UnaryCall& call) {
  const auto* request = call.Parse<cairn::v1::OpenSessionRequest>();
  if (request == nullptr) return;
  if (request->ttl() > kMaxLeaseTtlSeconds) return call.Refuse(errors::LeaseTtlTooLarge());
  // Chance and this node's flags are settled here, as for a lease.
  kv::v1::OpenSession open;
  open.set_id(RandomLeaseId().value());
  open.set_ttl(request->ttl() <= 0 ? kUsualTtlSeconds
                                   : std::max(request->ttl(), call.backend().options.min_lease_ttl_seconds));
  call.ProposeMade(CommandKind::kSessionOpen, open.SerializeAsString(), &AnswerProposed);
}

void ServeSessionKeepAlive(UnaryCall& call) {
  const auto* request = call.Parse<cairn::v1::KeepSessionRequest>();
  if (request == nullptr) return;
  kv::v1::RenewSession renew;
  renew.set_id(request->id());
  call.ProposeMade(CommandKind::kSessionRenew, renew.SerializeAsString(), &AnswerProposed);
}

void ServeSessionClose(UnaryCall& call) {
  const auto* request = call.Parse<cairn::v1::CloseSessionRequest>();
  if (request == nullptr) return;
  kv::v1::CloseSession close;
  close.set_id(request->id());
  call.ProposeMade(CommandKind::kSessionClose, close.SerializeAsString(), &AnswerProposed);
}

}  // namespace cairn::kv::api

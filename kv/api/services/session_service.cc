// The unary methods of cairn.v1.Session.
#include <algorithm>

#include "cairn/command.pb.h"
#include "cairn/session.pb.h"
#include "kv/api/rpc/unary_call.h"
#include "kv/api/services/lease_service.h"
#include "kv/api/services/services.h"
#include "kv/apply/validate.h"
#include "kv/model/errors.h"

namespace cairn::kv::api {
namespace {

constexpr std::int64_t kDefaultSessionTtlSeconds = 60;

Task ServeSessionOpen(UnaryCall& call) {
  CAIRN_CO_ASSIGN_OR_RETURN(const auto* request, call.Parse<cairn::v1::OpenSessionRequest>());
  if (request->ttl() > kMaxLeaseTtlSeconds) co_return errors::LeaseTtlTooLarge();
  if (!call.backend().limits.sessions.MayAdd(call.holder())) co_return errors::TooManySessions();
  // The random ID and this member's minimum TTL are resolved before proposing, as for a lease.
  kv::v1::OpenSession open;
  open.set_id(RandomLeaseId().value());
  open.set_ttl(request->ttl() <= 0 ? kDefaultSessionTtlSeconds
                                   : std::max(request->ttl(), call.backend().options.min_lease_ttl_seconds));
  const std::string body = open.SerializeAsString();
  CAIRN_CO_RETURN_IF_ERROR(co_await call.Propose(CommandKind::kSessionOpen, body));
  co_return call.Respond(call.result());
}

Task ServeSessionKeepAlive(UnaryCall& call) {
  CAIRN_CO_ASSIGN_OR_RETURN(const auto* request, call.Parse<cairn::v1::KeepSessionRequest>());
  kv::v1::RenewSession renew;
  renew.set_id(request->id());
  const std::string body = renew.SerializeAsString();
  CAIRN_CO_RETURN_IF_ERROR(co_await call.Propose(CommandKind::kSessionRenew, body));
  co_return call.Respond(call.result());
}

Task ServeSessionClose(UnaryCall& call) {
  CAIRN_CO_ASSIGN_OR_RETURN(const auto* request, call.Parse<cairn::v1::CloseSessionRequest>());
  kv::v1::CloseSession close;
  close.set_id(request->id());
  const std::string body = close.SerializeAsString();
  CAIRN_CO_RETURN_IF_ERROR(co_await call.Propose(CommandKind::kSessionClose, body));
  co_return call.Respond(call.result());
}

}  // namespace

void AddSessionMethods(MethodTable& methods) {
  using enum AccessLevel;
  using enum Needs;
  methods.Add({.path = "/cairn.v1.Session/Open", .access = kUser, .needs = kData, .unary = ServeSessionOpen});
  methods.Add({.path = "/cairn.v1.Session/KeepAlive",
               .access = kUser,
               .needs = kKeys,
               .urgent = true,
               .unary = ServeSessionKeepAlive});
  methods.Add(
      {.path = "/cairn.v1.Session/Close", .access = kUser, .needs = kKeys, .unary = ServeSessionClose});
}

}  // namespace cairn::kv::api

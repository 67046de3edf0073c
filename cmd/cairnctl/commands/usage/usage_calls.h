#pragma once

#include <absl/status/statusor.h>

#include <memory>

#include "cairn/usage.grpc.pb.h"
#include "cmd/cairnctl/cli/command_context.h"
#include "kv/client/response_check.h"
#include "raft/base/status.h"

namespace cairn::ctl {

template <class Stub, class Request, class Response>
absl::StatusOr<Response> CallForUsage(CommandContext& context, kv::client::CallKind kind,
                                      grpc::Status (Stub::*method)(grpc::ClientContext*, const Request&,
                                                                   Response*),
                                      const Request& request) {
  Response response;
  const absl::Status status = context.client().caller().CallOnChannel(
      kind, context.call_options(),
      [&](const std::shared_ptr<grpc::Channel>& channel, grpc::ClientContext& call) {
        return kv::client::RejectEmpty((Stub(channel).*method)(&call, request, &response), response);
      });
  if (absl::IsUnimplemented(status))
    return absl::UnimplementedError("the server is etcd or a proxy; give --endpoints cairn's members");
  CAIRN_RETURN_IF_ERROR(status);
  return response;
}

inline absl::StatusOr<v1::ListQuotasResponse> ListQuotas(CommandContext& context) {
  return CallForUsage(context, kv::client::CallKind::kRead, &v1::Space::Stub::ListQuotas,
                      v1::ListQuotasRequest());
}

}  // namespace cairn::ctl

#pragma once

#include <absl/status/statusor.h>
#include <grpcpp/server_context.h>

#include <string_view>

#include "kv/api/protocol/methods.h"
#include "kv/model/session_command.h"

namespace cairn::kv::api {

// What all keys of call metadata begin with that say where a request stands in a session.
inline constexpr std::string_view kSessionMetadata = "cairn-";

// These keys as they came (proto/cairn/session.proto). Views into the call's metadata.
struct SessionMetadata {
  std::string_view session;
  std::string_view sequence;
  std::string_view answered;

  void Take(std::string_view name, std::string_view text);

  // Where a request for this method stands; nowhere if nothing was said, or if it only reads. InvalidArgument
  // for what is no place, or has one and cannot be made in a session: to ignore it would break a promise.
  [[nodiscard]] absl::StatusOr<SessionPlace> PlaceFor(const MethodInfo& method) const;
};

// The metadata that a client sends with a call, as views into the call's context.
struct ClientMetadata {
  bool require_leader = false;
  std::string_view api_version;
  std::string_view token;
  std::string_view traceparent;
  SessionMetadata session;
};
ClientMetadata ReadMetadata(const grpc::ServerContext& context);

}  // namespace cairn::kv::api

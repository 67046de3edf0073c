#pragma once

#include <absl/status/statusor.h>
#include <grpcpp/server_context.h>

#include <string_view>

#include "kv/api/protocol/methods.h"
#include "kv/model/session_command.h"

namespace cairn::kv::api {

// The prefix of the session metadata keys.
inline constexpr std::string_view kSessionMetadata = "cairn-";

// The unparsed session metadata (proto/cairn/session.proto), as views into the call's context.
struct SessionMetadata {
  std::string_view session;
  std::string_view sequence;
  std::string_view acknowledged;

  void Set(std::string_view name, std::string_view text);

  // Parses the session ID and sequence; empty if none was sent or the method only reads. InvalidArgument if
  // they are malformed or the method cannot run in a session: ignoring them would break exactly-once.
  [[nodiscard]] absl::StatusOr<SessionSequence> SequenceFor(const MethodInfo& method) const;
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

#pragma once

#include <absl/status/statusor.h>

#include <optional>
#include <string>
#include <string_view>

#include "kv/api/protocol/methods.h"
#include "kv/model/session_command.h"

namespace cairn::kv::api {

// The unparsed session metadata (proto/cairn/session.proto).
struct SessionMetadata {
  std::string session;
  std::string sequence;
  std::string acknowledged;

  // Parses the session ID and sequence; empty if none was sent or the method only reads. InvalidArgument if
  // they are malformed or the method cannot run in a session: ignoring them would break exactly-once.
  [[nodiscard]] absl::StatusOr<SessionSequence> SequenceFor(const MethodInfo& method) const;
};

// The metadata that a client sends with a call.
struct ClientMetadata {
  // Ignores the names that the server does not use. As in etcd, the first value of each of its names counts:
  // a service may forward its own caller's metadata after it.
  void Set(std::string_view name, std::string_view text);

  bool require_leader = false;
  std::string api_version;
  std::string token;
  std::string traceparent;
  std::string user_agent;
  std::optional<std::string> snapshot_format;
  SessionMetadata session;
  bool has_leader_field = false;
  bool has_token_field = false;  // The token field takes precedence over `authorization`.
};

std::string_view WithoutBearer(std::string_view token);

}  // namespace cairn::kv::api

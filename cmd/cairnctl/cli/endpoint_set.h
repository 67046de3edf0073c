#pragma once

#include <absl/status/statusor.h>

#include <functional>
#include <memory>
#include <optional>

#include "cmd/cairnctl/cli/session.h"

namespace cairn::ctl {

// A client for the endpoints that an `endpoint` command is about: those given, or with `whole_cluster` those
// that the members of the cluster report. REQUIRES: Session::Prepare() returned OK.
absl::StatusOr<std::unique_ptr<kv::client::Client>> EndpointClient(Session& session, bool whole_cluster);

struct RespondingEndpoint {
  std::size_t endpoint = 0;
  pb::StatusResponse status = {};
};
struct EndpointSearch {
  std::optional<RespondingEndpoint> found = {};
  std::optional<RespondingEndpoint> other = {};  // The first that responded but was not wanted.
  absl::Status failure = {};                     // Of the last that did not respond.
};

// Looks for an endpoint whose status is `wanted`. Those that do not respond at once are waited for last.
// REQUIRES: Session::Prepare() returned OK.
EndpointSearch FindEndpoint(Session& session, bool (*wanted)(const pb::StatusResponse& status));

// Runs `ask` for every endpoint, all at once: dead ones must not make the others wait.
void AskAll(kv::client::Client& client, const std::function<void(std::size_t endpoint)>& ask);

}  // namespace cairn::ctl

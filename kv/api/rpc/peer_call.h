#pragma once

#include <absl/status/statusor.h>

#include <memory>
#include <utility>

#include "kv/api/async/worker.h"
#include "kv/api/backend/backend.h"
#include "kv/api/protocol/peer_messages.h"
#include "kv/model/errors.h"

// The unary calls of the peer port.
namespace cairn::kv::api {

// Checks the call against its row of Backend::methods, and passes it to Method::peer. Any thread.
void ServePeerCall(Backend& backend, raft::UnaryRequest request);

// For Method::user_of_peer. A request that cannot be parsed names no user.
template <class Request>
Principal UserIn(const raft::UnaryRequest& call) {
  Request request;
  if (!request.ParseFromString(ContentOf(call.message))) return {};
  return {.user = request.user(), .login_revision = request.login_revision()};
}

// For Method::peer. `serve` takes the Backend and the parsed Request, and returns the response or its
// StatusOr.
template <class Request, class Serve>
PeerHandler RespondAtOnce(Serve serve) {
  return [serve](Backend& backend, raft::UnaryRequest call) {
    if (Request request; ParsePeerRequest(call, request)) RespondToPeer(call, serve(backend, request));
  };
}

// Responds with the result of `job`, which takes the call and runs on `worker`.
template <class Job>
void RespondFromWorker(raft::UnaryRequest request, BlockingPool& worker, Job job) {
  const auto call = std::make_shared<raft::UnaryRequest>(std::move(request));
  if (!worker.Run([call, job = std::move(job)] { RespondToPeer(*call, job(*call)); }))
    RejectPeer(*call, errors::TooManyRequests());
}

}  // namespace cairn::kv::api

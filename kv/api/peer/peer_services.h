#pragma once

#include <memory>

#include "kv/api/backend/dependencies.h"
#include "kv/api/backend/options.h"
#include "raft/transport/unary_request.h"

namespace cairn::kv {

// The few calls that test suites and old clients send to the peer port: Maintenance.Status and
// Cluster.MemberList, answered locally; and what members and joining nodes ask about the membership
// (cairn.kv.v1.MemberChanges). For raft::TransportOptions::answer_unary; independent of the ApiServer,
// so that the peer port may open first.
class PeerServices {
 public:
  static std::unique_ptr<PeerServices> Create(ApiOptions options, ApiDependencies dependencies);

  virtual ~PeerServices() = default;
  // Never blocks. Any thread.
  virtual void Answer(raft::UnaryRequest request) = 0;
};

}  // namespace cairn::kv

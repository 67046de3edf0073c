#pragma once

#include <memory>

#include "kv/api/backend/dependencies.h"
#include "kv/api/backend/options.h"
#include "raft/transport/options.h"

namespace cairn::kv {

// The unary RPCs of the peer port: membership changes and joins, version and trace calls, and the Status and
// MemberList that old clients send there. Independent of the ApiServer, so the peer port may open first.
class PeerServices {
 public:
  static std::unique_ptr<PeerServices> Create(ApiOptions options, ApiDependencies dependencies);

  virtual ~PeerServices() = default;
  // Never blocks. Any thread.
  virtual void Serve(raft::UnaryRequest request) = 0;
};

}  // namespace cairn::kv

#pragma once

#include <absl/functional/any_invocable.h>

#include <memory>
#include <string_view>

#include "kv/api/protocol/methods.h"
#include "kv/apply/kv_result.h"
#include "kv/model/command.h"
#include "raft/replica/group.h"

namespace cairn::kv::api {

// The etcd cluster that this one follows. Writes and read barriers reach it through ApiDependencies::group;
// this is for the other calls. Thread-safe; nothing blocks.
class Upstream {
 public:
  // Called once, on any thread. OK without a result means that this member must serve the call itself.
  using Done = absl::AnyInvocable<void(absl::Status, std::unique_ptr<KvResult>)>;

  virtual ~Upstream() = default;

  // For the methods with Handling::kRelay.
  // The arguments must stay valid until `done`. For Authenticate, a result means that the password is right.
  virtual void Serve(const MethodInfo& method, const Principal& sender, std::string_view request,
                     Done done) = 0;
  // A read barrier that leaves etcd out, so that operators can inspect this cluster while etcd is down.
  virtual void LocalBarrier(raft::ReadDone done) = 0;
};

}  // namespace cairn::kv::api

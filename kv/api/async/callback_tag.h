#pragma once

#include "raft/transport/grpc/completion_tag.h"

namespace cairn::kv::api {

// A gRPC tag that calls a member function of its owner. The owner must not move until the event arrives.
template <class Owner, void (Owner::*kMember)(bool)>
class CallbackTag final : public raft::CompletionTag {
 public:
  explicit CallbackTag(Owner* owner) : owner_(owner) {}
  CallbackTag(const CallbackTag&) = delete;
  CallbackTag& operator=(const CallbackTag&) = delete;

  void Complete(bool ok) override { (owner_->*kMember)(ok); }

 private:
  Owner* const owner_;
};

}  // namespace cairn::kv::api

#pragma once

#include "raft/transport/grpc/completion_tag.h"

namespace cairn::kv::api {

// A gRPC tag that calls a member function of its owner. The owner must not move until the event arrives.
template <class Owner, void (Owner::*kMember)(bool)>
class MemberTag final : public raft::CompletionTag {
 public:
  explicit MemberTag(Owner* owner) : owner_(owner) {}
  MemberTag(const MemberTag&) = delete;
  MemberTag& operator=(const MemberTag&) = delete;

  void Complete(bool ok) override { (owner_->*kMember)(ok); }

 private:
  Owner* const owner_;
};

}  // namespace cairn::kv::api

#pragma once

#include "raft/transport/grpc/completion_tag.h"

namespace cairn::kv::api {

// A tag that is a member of its owner and calls one of the owner's functions. The queue holds its address,
// so the owner must stay where it is until the event has come.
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

#pragma once

namespace cairn::raft {

// The tag type of every completion queue that several components share. Pass gRPC the result of
// static_cast<CompletionTag*>(). The polling thread calls Complete() once per operation.
class CompletionTag {
 public:
  virtual void Complete(bool ok) = 0;

 protected:
  ~CompletionTag() = default;
};

}  // namespace cairn::raft

#pragma once

namespace cairn::raft {

// What an operation of gRPC is tagged with, at every queue that serves more than one part of the process:
// static_cast<CompletionTag*>() of the object. Complete() is called once for each operation, by the thread
// that serves the queue.
class CompletionTag {
 public:
  virtual void Complete(bool ok) = 0;

 protected:
  ~CompletionTag() = default;
};

}  // namespace cairn::raft

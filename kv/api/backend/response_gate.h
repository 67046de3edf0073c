#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <string>
#include <vector>

namespace cairn::kv::api {

// A call whose response the gate holds back. Any thread may use it until Release().
class HeldCall {
 public:
  [[nodiscard]] virtual std::string Peer() const = 0;  // Identifies the connection.
  virtual void Release() = 0;

 protected:
  ~HeldCall() = default;
};

// Holds responses back while a stopping server sends GOAWAY. A client that waits for a response sends
// nothing, so no request is in transit when gRPC stops accepting calls, and its next one goes to another
// member. An open gate costs a call one atomic load. Thread-safe.
class ResponseGate {
 public:
  [[nodiscard]] bool closed() const { return closed_.load(std::memory_order_relaxed); }

  void Close() ABSL_LOCKS_EXCLUDED(mu_);

  // Holds `call`, whose response is ready. Returns false if the gate is open.
  [[nodiscard]] bool Hold(HeldCall& call) ABSL_LOCKS_EXCLUDED(mu_);

  // Returns the held calls, which the caller must release. The gate stays closed.
  [[nodiscard]] std::vector<HeldCall*> Take() ABSL_LOCKS_EXCLUDED(mu_);
  // Like Take(), but opens the gate.
  [[nodiscard]] std::vector<HeldCall*> Open() ABSL_LOCKS_EXCLUDED(mu_);

 private:
  std::atomic<bool> closed_{false};  // Written under mu_.
  absl::Mutex mu_;
  std::vector<HeldCall*> held_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::kv::api

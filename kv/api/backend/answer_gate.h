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

// Keeps answers back for the moment in which the server says goodbye to its clients. A client that waits for
// an answer sends nothing, so nothing is on its way to us when gRPC stops taking calls, and what the client
// does after its answer it does elsewhere. Open but for that moment: then a call costs one atomic load.
// Thread-safe.
class AnswerGate {
 public:
  [[nodiscard]] bool closed() const { return closed_.load(std::memory_order_relaxed); }

  void Close() ABSL_LOCKS_EXCLUDED(mu_);

  // Takes `call`, whose answer is ready, until Open(). False: the gate is open.
  [[nodiscard]] bool Hold(HeldCall& call) ABSL_LOCKS_EXCLUDED(mu_);

  // Those that are held now, for the caller to wake. The gate stays closed.
  [[nodiscard]] std::vector<HeldCall*> Take() ABSL_LOCKS_EXCLUDED(mu_);
  // Those that were held, for the caller to wake.
  [[nodiscard]] std::vector<HeldCall*> Open() ABSL_LOCKS_EXCLUDED(mu_);

 private:
  std::atomic<bool> closed_{false};  // Written under mu_.
  absl::Mutex mu_;
  std::vector<HeldCall*> held_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::kv::api

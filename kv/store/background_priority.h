#pragma once

#include <absl/functional/function_ref.h>
#include <absl/synchronization/mutex.h>

#include <thread>

namespace cairn::kv {

// Gives the calling thread about a quarter of a request thread's share of a busy core, for good. Index writes
// and compactions come in bursts, on all members at once.
void UseBackgroundPriority();

// Runs work at that priority for the thread that created it, which could not raise its own priority again.
// At most one per thread, on the stack.
class BackgroundThread {
 public:
  BackgroundThread();
  ~BackgroundThread();

  // Returns when `work` has run: on the caller's BackgroundThread, or without one on the caller itself.
  static void Run(absl::FunctionRef<void()> work);

 private:
  void Loop();

  absl::Mutex mu_;
  absl::CondVar changed_;
  const absl::FunctionRef<void()>* work_ ABSL_GUARDED_BY(mu_) = nullptr;
  bool stopping_ ABSL_GUARDED_BY(mu_) = false;
  std::thread thread_;  // Last: it uses the other fields.
};

}  // namespace cairn::kv

#pragma once

#include <absl/functional/function_ref.h>
#include <absl/synchronization/mutex.h>

#include <chrono>
#include <functional>
#include <thread>

namespace cairn::kv {

// Called by the applier after each batch, with the cluster time of its oldest entry.
void ReportAppliedWrite(std::chrono::milliseconds proposed);

// Sleeps while those writes have queued and `is_urgent` returns false, but leaves the thread a small share of
// a core. A priority alone counts only within one container or session. Call it often, without locks that
// requests take.
void PauseWhileWritesQueue(absl::FunctionRef<bool()> is_urgent);

// Runs work at a lower priority for the thread that created it, which could not raise its own priority
// again. At most one per thread, on the stack.
class BackgroundThread {
 public:
  // `is_urgent` ends a pause, and is called on the new thread.
  explicit BackgroundThread(std::function<bool()> is_urgent);
  ~BackgroundThread();

  // Returns when `work` has run: on the caller's BackgroundThread, or without one on the caller itself.
  static void Run(absl::FunctionRef<void()> work, bool may_pause = true);
  // PauseWhileWritesQueue() within such work. Does nothing on other threads.
  static void MaybePause();

 private:
  void Loop();

  const std::function<bool()> is_urgent_;
  absl::Mutex mu_;
  absl::CondVar changed_;
  const absl::FunctionRef<void()>* work_ ABSL_GUARDED_BY(mu_) = nullptr;
  bool may_pause_ ABSL_GUARDED_BY(mu_) = false;
  bool stopping_ ABSL_GUARDED_BY(mu_) = false;
  std::thread thread_;  // Last: it uses the other fields.
};

}  // namespace cairn::kv

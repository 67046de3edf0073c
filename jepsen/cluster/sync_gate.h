#pragma once

#include <absl/status/status.h>

#include <atomic>
#include <chrono>

#include "raft/thread/thread.h"

namespace cairn::jepsen {

// Intercepts a process's fsync and related system calls, to delay, block or fail them at run time.
//
// Uses seccomp user notification, so it works for any program, needs no root and slows no other call. Only
// the main thread starts processes and changes the gate.
class SyncGate {
 public:
  SyncGate() = default;
  ~SyncGate();  // REQUIRES: the process has exited.
  SyncGate(const SyncGate&) = delete;
  SyncGate& operator=(const SyncGate&) = delete;

  void Open() { delay_ms_ = 0; }
  bool is_open() const { return delay_ms_ == 0; }
  void Delay(std::chrono::milliseconds time) { delay_ms_ = static_cast<int>(time.count()); }
  // Blocks syncs until the gate opens: all, or those of paths that contain `part`, which outlives the gate.
  void Close(const char* part = nullptr) {
    closed_for_ = part;
    delay_ms_ = kClosed;
  }
  void Fail() { delay_ms_ = kFailing; }  // Syncs return EIO.

  // From the next sync of a path that contains `part` on, all syncs block until Release(), whatever the
  // settings above. `part` outlives the gate.
  void HoldAt(const char* part) { trigger_ = part; }
  bool holds() const { return trigger_ == kHolding; }
  void Release() { trigger_ = nullptr; }

  // The socket pair over which a child passes its seccomp listener. The parent calls Prepare() before fork(),
  // the child Install() before exec(), and the parent Attach(), which closes both sockets.
  struct Handover {
    int parent = -1;
    int child = -1;
  };
  static Handover Prepare();
  static bool Install(const Handover& handover);  // Async-signal-safe.
  absl::Status Attach(const Handover& handover);

 private:
  static constexpr int kClosed = -1;
  static constexpr int kFailing = -2;
  static constexpr char kHolding[] = "";

  void Loop(int listener);

  std::atomic<int> delay_ms_ = 0;
  std::atomic<const char*> closed_for_ = nullptr;
  std::atomic<const char*> trigger_ = nullptr;  // Null, a path fragment, or kHolding.
  Thread thread_;                               // Exits with the process.
};

}  // namespace cairn::jepsen

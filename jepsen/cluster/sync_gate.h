#pragma once

#include <absl/status/status.h>

#include <atomic>
#include <chrono>
#include <thread>

namespace cairn::jepsen {

// What a process has to pass each time it asks for its data to be brought to the disk (fsync and its
// relatives). It can make that slow, hold it up, or let it fail, while the process runs.
//
// The kernel asks us before each such call (seccomp's user notification), so it works with any program, in
// any language, and without root. Nothing but those calls is slower. Only the main thread starts processes
// and changes the gate.
class SyncGate {
 public:
  SyncGate() = default;
  ~SyncGate();  // REQUIRES: the process has ended.
  SyncGate(const SyncGate&) = delete;
  SyncGate& operator=(const SyncGate&) = delete;

  void Open() { delay_ms_ = 0; }
  bool is_open() const { return delay_ms_ == 0; }
  void Delay(std::chrono::milliseconds time) { delay_ms_ = static_cast<int>(time.count()); }
  void Close() { delay_ms_ = kClosed; }  // Nothing passes. What waits passes when the gate opens.
  void Fail() { delay_ms_ = kFailing; }  // "Input/output error".

  // From the next sync of a path that contains `part` on, all syncs block until Release(), whatever the
  // settings above. `part` outlives the gate.
  void HoldAt(const char* part) { trigger_ = part; }
  bool holds() const { return trigger_ == kHolding; }
  void Release() { trigger_ = nullptr; }

  // How a new process gets behind the gate: what the parent prepares before fork(), the child does before
  // exec(), and the parent finishes.
  struct Handover {
    int parent = -1;
    int child = -1;
  };
  static Handover Prepare();
  static bool Install(const Handover& handover);  // Makes nothing but system calls.
  absl::Status Attach(const Handover& handover);

 private:
  static constexpr int kClosed = -1;
  static constexpr int kFailing = -2;
  static constexpr char kHolding[] = "";

  void Loop(int listener);

  std::atomic<int> delay_ms_ = 0;
  std::atomic<const char*> trigger_ = nullptr;  // Or the part of a path, or kHolding.
  std::thread thread_;                          // Ends with the process.
};

}  // namespace cairn::jepsen

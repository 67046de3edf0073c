#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/status/status.h>
#include <absl/synchronization/mutex.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <thread>
#include <vector>

namespace cairn::kv {

struct ScrubOptions {
  std::uint64_t bytes_per_second = 16 << 20;  // Average rate; each single file is read at full speed.
  std::chrono::milliseconds round_interval = std::chrono::hours(1);
};

// A set of files to scrub. Both functions are called only on the scrub's thread.
struct ScrubbedFiles {
  std::function<std::vector<std::string>()> list;  // Paths.
  // Verifies a whole file. Returns OK if the file has been deleted.
  std::function<absl::Status(const std::string& path)> check;
};

// Periodically verifies the checksums of the member's files, so that damage is found before a client reads it
// and while other members still have intact copies.
//
// Runs on its own thread, which the destructor joins. Uses the clock only to sleep.
class Scrub {
 public:
  // `on_damage` is called on the scrub's thread, once per damaged file and round.
  Scrub(std::vector<ScrubbedFiles> files, const ScrubOptions& options,
        std::function<void(const absl::Status& damage)> on_damage);
  ~Scrub();
  Scrub(const Scrub&) = delete;
  Scrub& operator=(const Scrub&) = delete;

 private:
  void Run();
  void CheckAll(const ScrubbedFiles& files);
  // Returns true if the scrub must stop.
  [[nodiscard]] bool SleepOrStop(std::chrono::milliseconds time);

  const std::vector<ScrubbedFiles> files_;
  const ScrubOptions options_;
  const std::function<void(const absl::Status&)> on_damage_;
  absl::Mutex mu_;
  bool stop_ ABSL_GUARDED_BY(mu_) = false;
  std::thread thread_;  // Declared last, because it uses the other fields.
};

}  // namespace cairn::kv

#pragma once

#include <absl/status/status.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "raft/log/disk.h"
#include "raft/thread/job.h"

namespace cairn::kv {

struct ScrubOptions {
  std::uint64_t bytes_per_second = 16 << 20;  // Average rate; each single file is read at full speed.
  std::chrono::milliseconds round_interval = std::chrono::hours(1);
};

// A set of files to scrub. Both functions are called only by the scrub's job.
struct ScrubbedFiles {
  std::function<std::vector<std::string>()> list;  // Paths.
  // Verifies a whole file. Returns OK if the file has been deleted.
  std::function<absl::Status(const std::string& path)> check;
};

// Periodically verifies the checksums of the member's files, so that damage is found before a client reads it
// and while other members still have intact copies.
//
// Runs as a Job, which the destructor stops. Uses the clock only to sleep.
class Scrub {
 public:
  // `on_damage` is called by the scrub's job, once per damaged file and round.
  Scrub(std::vector<ScrubbedFiles> files, const ScrubOptions& options,
        std::function<void(const absl::Status& damage)> on_damage);
  Scrub(const Scrub&) = delete;
  Scrub& operator=(const Scrub&) = delete;

 private:
  Job::Pause Run(const std::stop_token& stop);
  void CheckAll(const ScrubbedFiles& files, const std::stop_token& stop);

  const std::vector<ScrubbedFiles> files_;
  const ScrubOptions options_;
  const std::function<void(const absl::Status&)> on_damage_;
  Job job_;  // Declared last, because it uses the other fields.
};

// Exposes the Raft log's segments to the scrub. `disk` is opened on `directory` and must outlive the results.

kv::ScrubbedFiles SealedSegmentsOf(raft::Disk& disk, const std::string& directory);

// The open segment, which holds the whole log of a quiet cluster. Skipped in the first round, because
// recovery has just read it.
kv::ScrubbedFiles OpenSegmentOf(raft::Disk& disk, const std::string& directory);

}  // namespace cairn::kv

#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <fstream>
#include <stop_token>
#include <string>
#include <vector>

#include "jepsen/workload/workload.h"
#include "kv/client/client.h"
#include "raft/thread/thread.h"

namespace cairn::jepsen {

// Writes leaders.jsonl (docs/formats/history.md): the times in which each member claimed to lead. Polls until
// it is destroyed, with a thread for each member, so that a paused one does not hide the others.
class LeaderLog {
 public:
  // `recorder` must outlive it.
  LeaderLog(const std::vector<kv::client::Endpoint>& endpoints, const kv::client::ChannelOptions& channel,
            const Recorder& recorder, const std::string& path);

 private:
  void Follow(std::size_t node, const std::stop_token& stop) ABSL_LOCKS_EXCLUDED(mu_);

  const Recorder& recorder_;
  kv::client::Client client_;
  absl::Mutex mu_;
  std::ofstream file_ ABSL_GUARDED_BY(mu_);
  std::vector<Thread> threads_;  // Last: they use the other fields.
};

}  // namespace cairn::jepsen

#pragma once

#include <sys/types.h>

#include <chrono>
#include <optional>

#include "raft/base/unique_fd.h"

namespace cairn::ctl {

// Tells whether a SIGTERM went to the whole process group or service, or only to this process. The signal
// does not say, so an idle `cat` stands beside this process and dies of the first kind. A fork would not do,
// because `pkill -f cairnctl` would match it too. Not thread-safe.
class GroupWitness {
 public:
  GroupWitness();
  ~GroupWitness();

  GroupWitness(const GroupWitness&) = delete;
  GroupWitness& operator=(const GroupWitness&) = delete;

  // Call when a SIGTERM arrives. May wait a moment. False also without a `cat`, and for a later SIGTERM.
  bool GroupGotIt();

 private:
  UniqueFd input_;  // It ends when this closes.
  pid_t pid_ = 0;   // 0: there is none.
  std::optional<std::chrono::steady_clock::time_point> died_at_;
};

}  // namespace cairn::ctl

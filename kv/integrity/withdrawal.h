#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <utility>

#include "kv/integrity/fitness.h"
#include "raft/replica/group.h"

namespace cairn::node {

// What a member does whose data is wrong: it says so once, remembers it across restarts, and does not lead
// for long. One thread.
class Withdrawal {
 public:
  struct Options {
    std::string directory;  // Where the finding is recorded.
    // Leadership is handed over again after each of these in which that was in vain.
    std::chrono::milliseconds patience;
    std::function<bool()> is_alone;  // Nobody else has the data, or could lead.
    std::function<bool()> can_self_repair = [] { return false; };
  };

  // `fitness` and `group` outlive this.
  Withdrawal(const kv::Fitness& fitness, raft::Group& group, Options options)
      : fitness_(fitness), group_(group), options_(std::move(options)) {}

  // Whether the data can be trusted, so that nothing is to be done.
  bool IsFit(std::chrono::steady_clock::time_point now);

  // Says and records what is wrong, if anything is and that was not done yet.
  void Remember();

 private:
  const kv::Fitness& fitness_;
  raft::Group& group_;
  const Options options_;
  bool told_ = false;
  std::chrono::steady_clock::time_point next_hand_over_{};
};

}  // namespace cairn::node

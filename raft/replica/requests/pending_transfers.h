#pragma once

#include <absl/functional/any_invocable.h>
#include <absl/status/status.h>

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "raft/base/types.h"
#include "raft/replica/group.h"

namespace cairn::raft {

// Tracks leadership transfer requests until the target leads or they time out. Not thread-safe.
class PendingTransfers {
 public:
  using Done = absl::AnyInvocable<void(absl::Status)>;
  using Response = std::pair<Done, absl::Status>;

  void Add(NodeId to, std::uint64_t deadline, Done done) {
    waiting_.push_back({.to = to, .deadline = deadline, .done = std::move(done)});
  }
  void Reject(Done done, absl::Status status) { responses_.emplace_back(std::move(done), std::move(status)); }

  void LeaderIs(NodeId leader) {
    RespondIf([&](const Waiting& waiting) { return waiting.to == leader; }, absl::OkStatus());
  }
  void Expire(std::uint64_t tick) {
    if (waiting_.empty()) return;  // Building the error would cost more than the rest of a tick.
    RespondIf([&](const Waiting& waiting) { return waiting.deadline <= tick; },
              MakeRaftError(RaftError::kTimeout, "the leader transfer took too long"));
  }
  void FailAll(RaftError error, std::string_view detail) {
    RespondIf([](const Waiting&) { return true; }, MakeRaftError(error, detail));
  }

  [[nodiscard]] bool empty() const { return waiting_.empty(); }
  [[nodiscard]] std::vector<Response> TakeResponses() { return std::exchange(responses_, {}); }

 private:
  struct Waiting {
    NodeId to;
    std::uint64_t deadline;  // In ticks.
    Done done;
  };

  template <typename Predicate>
  void RespondIf(Predicate matches, const absl::Status& status) {
    std::vector<Waiting> others;
    for (Waiting& waiting : waiting_) {
      if (matches(waiting)) {
        responses_.emplace_back(std::move(waiting.done), status);
      } else {
        others.push_back(std::move(waiting));
      }
    }
    waiting_ = std::move(others);
  }

  std::vector<Waiting> waiting_;
  std::vector<Response> responses_;
};

}  // namespace cairn::raft

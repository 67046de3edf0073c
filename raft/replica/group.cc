#include "raft/replica/group.h"

#include <absl/strings/cord.h>
#include <absl/strings/numbers.h>
#include <fmt/format.h>

#include <string>

namespace cairn::raft {
namespace {

constexpr absl::string_view kRaftErrorPayload = "cairn/raft-error";

absl::StatusCode CodeOf(RaftError error) {
  switch (error) {
    case RaftError::kTimeout:
      return absl::StatusCode::kDeadlineExceeded;
    case RaftError::kOverloaded:
      return absl::StatusCode::kResourceExhausted;
    case RaftError::kTooLarge:
      return absl::StatusCode::kInvalidArgument;
    case RaftError::kLost:
      return absl::StatusCode::kAborted;
    case RaftError::kNoLeader:
    case RaftError::kUnknown:
    case RaftError::kStopped:
    case RaftError::kReadInterrupted:
      return absl::StatusCode::kUnavailable;
  }
  return absl::StatusCode::kInternal;
}

}  // namespace

absl::Status MakeRaftError(RaftError error, std::string_view detail) {
  absl::Status status(CodeOf(error), std::string(detail));
  status.SetPayload(kRaftErrorPayload, absl::Cord(std::to_string(static_cast<int>(error))));
  return status;
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): overrides keep the request.
void Group::CallLeader(std::string /*request*/, CallDone done) {
  done(absl::UnimplementedError("the leader takes no calls"));
}

void Group::Submit(Requests requests) {
  for (Requests::Proposal& proposal : requests.proposals) {
    Propose(std::move(proposal.command), std::move(proposal.done));
  }
  for (ReadDone& read : requests.reads) ReadBarrier(std::move(read));
}

std::optional<RaftError> RaftErrorOf(const absl::Status& status) {
  const auto mark = status.GetPayload(kRaftErrorPayload);
  int number = 0;
  if (!mark || !absl::SimpleAtoi(std::string(*mark), &number)) return std::nullopt;
  return static_cast<RaftError>(number);
}

absl::Status AwaitReadBarrier(Group& group, std::chrono::milliseconds timeout) {
  const AwaitedStatus confirmed;
  group.ReadBarrier(confirmed.Setter());
  if (const std::optional<absl::Status> status = confirmed.WaitFor(timeout)) return *status;
  return MakeRaftError(RaftError::kTimeout, "no quorum confirmed this member's state in time");
}

}  // namespace cairn::raft

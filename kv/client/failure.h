#pragma once

#include <absl/status/status.h>
#include <grpcpp/support/status.h>

#include <cstdint>
#include <string>

namespace cairn::kv::client {

// Whether a failed write may have been applied.
enum class Outcome {
  kNotApplied,  // Rejected or never sent; it will never be applied.
  kUnknown,     // The write may have happened, or may still happen.
};

// The details of a failed call. The message is the server's or the connection's error. ToStatus() stores the
// other details as payloads, so callers need not parse the message.
struct Failure {
  absl::StatusCode code = absl::StatusCode::kUnknown;
  std::string message = {};
  std::string endpoint = {};  // The endpoint that failed last, as the user wrote it.
  std::string advice = {};    // A hint for the user; may be empty.
  Outcome outcome = Outcome::kNotApplied;
};

absl::Status ToStatus(const Failure& failure);
absl::Status ToStatus(const grpc::Status& status, const std::string& endpoint);

// These functions read a status made by ToStatus(). For any other they return "" or kNotApplied.
std::string EndpointOf(const absl::Status& status);
std::string AdviceOf(const absl::Status& status);
Outcome OutcomeOf(const absl::Status& status);

// The error of a watch on compacted history. CompactRevisionOf() returns its oldest watchable revision, or 0
// for any other status.
absl::Status Compacted(std::int64_t compact_revision, const std::string& endpoint);
std::int64_t CompactRevisionOf(const absl::Status& status);

// The error of a watch that has met another cluster, or a store that has gone back. Its code is DataLoss.
absl::Status OtherStore(const std::string& message, const std::string& endpoint);
// Whether a watch has ended with that error or a compaction, so that the caller must read the keys again.
bool NeedsNewList(const absl::Status& status);

// The error of a wait for a lock or an election that has timed out behind `key`. Its code is
// DeadlineExceeded.
absl::Status HeldByAnother(const std::string& key);
bool IsHeldByAnother(const absl::Status& status);

}  // namespace cairn::kv::client

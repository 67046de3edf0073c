#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/status.h>

#include <chrono>
#include <cstdint>
#include <string>

#include "cmd/cairnctl/output/printer.h"
#include "kv/client/client.h"

namespace cairn::ctl {

struct MirrorOptions {
  std::string prefix = {};              // Selects the keys to copy; empty for all.
  std::string destination_prefix = {};  // Replaces `prefix` at the destination.
  // The first revision to copy. 0 copies the current keys and then follows changes.
  std::int64_t revision = 0;
  std::int64_t max_operations = 128;  // Per transaction; at least 1.
  std::chrono::milliseconds report_interval{30'000};
  kv::client::CallOptions call = {};
};

// Copies keys and values to another cluster and follows their changes. Each revision becomes one transaction
// unless it exceeds `max_operations`. Leases and revisions are not copied, and keys that exist only at the
// destination are kept. Not thread-safe; the clients must outlive it.
class Mirror {
 public:
  // Called once per report interval with the number of changes copied. An error stops the mirror.
  using OnReport = absl::FunctionRef<absl::Status(std::int64_t total)>;

  Mirror(kv::client::Client& source, kv::client::Client& destination, MirrorOptions options)
      : source_(source), destination_(destination), options_(std::move(options)) {}

  // Runs until an error occurs.
  absl::Status Run(OnReport on_report);

 private:
  // Copies all keys at one revision, and returns its header.
  absl::StatusOr<pb::ResponseHeader> CopyCurrentKeys(OnReport on_report);
  // Begins after `copied`, or at the revision of the options if that is empty.
  absl::Status CopyChanges(const pb::ResponseHeader& copied, OnReport on_report);
  absl::Status CopyEvents(const pb::WatchResponse& response);
  absl::Status Report(OnReport on_report);

  std::string DestinationOf(const std::string& key) const;
  void AddPut(const mvccpb::KeyValue& kv);
  void AddDelete(const std::string& key);
  // Flushes the batch unless another operation of `bytes` fits.
  absl::Status FlushIfFull(std::size_t bytes);
  absl::Status Flush();

  kv::client::Client& source_;
  kv::client::Client& destination_;
  const MirrorOptions options_;
  pb::TxnRequest batch_;
  std::size_t batch_bytes_ = 0;  // The size of the batch's keys and values.
  std::int64_t total_ = 0;       // Changes copied, including the batch.
  std::chrono::steady_clock::time_point next_report_;
};

}  // namespace cairn::ctl

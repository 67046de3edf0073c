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
  std::string prefix = {};              // Of the keys to copy; empty: all.
  std::string destination_prefix = {};  // What stands there instead of it.
  // Copies what changes from this revision on; 0: what there is now, and what changes afterwards.
  std::int64_t revision = 0;
  std::int64_t max_operations = 128;  // Of one transaction. At least 1.
  std::chrono::milliseconds report_interval{30'000};
  kv::client::CallOptions call = {};
};

// Copies keys and values of one cluster to another and follows their changes, each revision in one
// transaction if it has no more operations than that may have. Leases and revisions are not copied, and keys
// that only the destination has are left alone. Not thread-safe; the clients must outlive it.
class Mirror {
 public:
  // Told how many changes were copied, every report interval. An error ends it all.
  using OnReport = absl::FunctionRef<absl::Status(std::int64_t total)>;

  Mirror(kv::client::Client& source, kv::client::Client& destination, MirrorOptions options)
      : source_(source), destination_(destination), options_(std::move(options)) {}

  // Goes on until there is an error to return.
  absl::Status Run(OnReport on_report);

 private:
  // All keys as they are at one revision, which it returns.
  absl::StatusOr<std::int64_t> CopyPresent(OnReport on_report);
  absl::Status CopyChanges(std::int64_t from, OnReport on_report);
  absl::Status CopyEvents(const pb::WatchResponse& response);
  absl::Status Report(OnReport on_report);

  std::string DestinationOf(const std::string& key) const;
  void AddPut(const mvccpb::KeyValue& kv);
  void AddDelete(const std::string& key);
  // Before an operation is added that would make the transaction too large.
  absl::Status MakeRoom(std::size_t bytes);
  absl::Status Flush();

  kv::client::Client& source_;
  kv::client::Client& destination_;
  const MirrorOptions options_;
  pb::TxnRequest batch_;         // What is to be written next.
  std::size_t batch_bytes_ = 0;  // Of its keys and values.
  std::int64_t total_ = 0;       // Changes copied, with those in the batch.
  std::chrono::steady_clock::time_point next_report_;
};

}  // namespace cairn::ctl

#pragma once

#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "kv/api/async/worker.h"
#include "kv/api/protocol/methods.h"

namespace cairn::kv::api {

// Appends one JSON object per line to a file, on a thread of its own. The file is opened for each record, so
// it can be rotated by renaming it. Thread-safe.
class AuditLog {
 public:
  struct Record {
    std::string_view method;
    std::string_view user;
    std::string_view address;
    std::string_view request;  // From DescribeRequest(), or empty.
    absl::Status result;
    bool denied = false;
    std::string_view key = {};  // The first key of a denied request.
  };
  // Any client can cause denials, which must neither fill the disk nor displace the records of changes.
  static constexpr int kDenialsPerSecond = 100;

  static absl::StatusOr<std::unique_ptr<AuditLog>> Open(const std::string& path);

  void Append(const Record& record);  // Never waits for the disk.
  [[nodiscard]] std::uint64_t dropped() const { return dropped_; }

 private:
  explicit AuditLog(std::string path) : path_(std::move(path)) {}
  bool AdmitDenial();

  const std::string path_;
  std::atomic<std::uint64_t> dropped_{0};
  absl::Mutex mu_;
  std::chrono::steady_clock::time_point second_began_ ABSL_GUARDED_BY(mu_);
  int denials_ ABSL_GUARDED_BY(mu_) = 0;
  BlockingPool writer_{8192};
};

// A request as JSON, without its passwords; empty if it is malformed.
std::string DescribeRequest(const MethodInfo& method, std::string_view bytes);

}  // namespace cairn::kv::api

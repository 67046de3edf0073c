#pragma once

#include <absl/status/statusor.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "kv/api/access/audited_keys.h"

namespace cairn::kv::api {

// One request, and its outcome.
struct AuditRecord {
  std::string_view method = {};
  std::string_view user = {};
  std::string_view certificate = {};  // The name in the connection's, whether or not it identified the user.
  std::string_view address = {};
  absl::Status result = absl::OkStatus();
  bool denied = false;
  std::string_view request = {};    // JSON on one line, or empty.
  std::string_view first_key = {};  // Of a denied request.
  std::span<const KeyAccess> keys = {};
  Revision revision = Revision{0};     // 0: unknown.
  std::optional<bool> succeeded = {};  // The outcome of a transaction's compares, if it is known.
};

// Writes records as JSON lines (docs/operating/audit.md). Each output has a thread and a bounded backlog, so
// no request waits for one. Records that are left out are counted in a later line. Thread-safe.
class AuditLog {
 public:
  struct Options {
    std::vector<std::string> outputs;  // As LogSettings::outputs.
    std::vector<std::string> prefixes = {};
    std::size_t backlog_bytes = std::size_t{32} << 20;
  };
  // A client is a user, a host and a method. It gets this many denials a second, and this many records while
  // half of the backlog is in use.
  static constexpr int kRecordsPerClient = 100;

  static absl::StatusOr<std::unique_ptr<AuditLog>> Open(Options options);
  ~AuditLog();  // Writes the backlog, unless the output fails.

  void Append(const AuditRecord& record);

  [[nodiscard]] const std::vector<std::string>& prefixes() const { return prefixes_; }
  [[nodiscard]] std::uint64_t dropped() const;
  // Why an output is failing, or has recently lost records other than a client's excess denials; or empty.
  [[nodiscard]] std::string problem() const;

 private:
  class Output;

  explicit AuditLog(Options options);
  void AppendMarker(std::string_view event);

  const std::vector<std::string> prefixes_;
  std::vector<std::unique_ptr<Output>> outputs_;
};

// A request as JSON, without its passwords; empty if it is malformed.
std::string DescribeRequest(const Method& method, std::string_view bytes);

}  // namespace cairn::kv::api

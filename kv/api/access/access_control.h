#pragma once

#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "kv/api/access/access_table.h"
#include "kv/api/async/worker.h"
#include "kv/api/protocol/call_stream.h"
#include "kv/api/protocol/methods.h"
#include "kv/auth/errors.h"
#include "kv/auth/rights.h"
#include "kv/auth/tokens.h"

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

// Dependencies of AccessControl. Without `state`, auth is disabled and the rest is unused.
struct AuthDependencies {
  std::function<std::shared_ptr<const auth::State>()> state = nullptr;
  std::function<absl::StatusOr<std::optional<std::string>>(LeaseId, std::string_view from)> seek_leased_key =
      nullptr;
  auth::Tokens* tokens = nullptr;
  AuditLog* audit_log = nullptr;  // Optional.
  bool identify_by_certificate = false;
  bool anonymous_member_list = false;
  bool anonymous_lease_renewal = false;
  int bcrypt_cost = 10;
};

// The sender of a call, identified when the call begins.
struct CallerIdentity {
  Principal principal = {};
  absl::Status error = absl::OkStatus();  // Set for bad credentials; ignored with auth disabled.
  // Set for an Authenticate call by a client that sends tokens only if its first login succeeded.
  bool needs_first_token = false;
  bool exempt = false;  // A flag opens this call to anyone, so every check passes.
};

// The permission that a request needs beyond its row of the access table. Not evaluated for root.
using Requirement = std::function<absl::StatusOr<bool>(const auth::Rights&)>;

Requirement ReadAccessTo(const etcdserverpb::RangeRequest& range);

// Authenticates and authorizes callers against this member's applied state. Thread-safe.
class AccessControl {
 public:
  explicit AccessControl(const AuthDependencies& deps) : deps_(deps) {}

  [[nodiscard]] std::shared_ptr<const auth::State> state() const {
    return deps_.state ? deps_.state() : empty_;
  }

  struct AuthResult {
    CallerIdentity caller = {};
    absl::Status status = absl::OkStatus();
    // The result may come from this member lagging behind: ask again after a read barrier.
    bool may_be_stale = false;
    bool login_pending = false;  // The barrier is needed even if it must wait for a leader.
  };
  [[nodiscard]] AuthResult Authenticate(const CallContext& context) const;

  // Authorizes an HTTP path outside the gateway, by token only. Records a denial.
  absl::Status AuthorizeHttp(std::string_view path, std::string_view authorization, std::string_view address);

  // kPermission and kPerWatch without a requirement are denied to all but root.
  [[nodiscard]] absl::Status Check(const CallerIdentity& caller, AccessLevel level,
                                   const Requirement& requirement = nullptr) const;
  [[nodiscard]] absl::StatusOr<bool> AllowsLease(const auth::Rights& rights, auth::Access access,
                                                 LeaseId id) const;

  // Wraps the command with its sender, for the applier to authorize.
  [[nodiscard]] Payload AsUser(const Principal& principal, Payload command) const;

  // Describes a request for Record(); empty unless the audit log needs it.
  [[nodiscard]] std::string DescribeForAudit(MethodIndex method, std::string_view request) const;
  // Counts a denial and writes an audit record if due.
  void Record(const AccessRule& rule, const CallerIdentity& caller, std::string_view address,
              const absl::Status& result, std::string_view request = {}, std::string_view key = {});
  [[nodiscard]] std::uint64_t denials() const { return denials_; }
  // The denials of LeaseKeepAlive for a missing or expired token.
  [[nodiscard]] std::uint64_t unauthenticated_renewals() const { return unauthenticated_renewals_; }

 private:
  [[nodiscard]] CallerIdentity OwnerOf(std::string_view token) const;
  [[nodiscard]] CallerIdentity Identify(const CallContext& context) const;

  const AuthDependencies& deps_;
  const std::shared_ptr<const auth::State> empty_ = std::make_shared<auth::State>();
  std::atomic<std::uint64_t> denials_{0};
  std::atomic<std::uint64_t> unauthenticated_renewals_{0};
};

}  // namespace cairn::kv::api

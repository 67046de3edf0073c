#pragma once

#include <absl/status/statusor.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "kv/api/access/audit_log.h"
#include "kv/api/access/audited_keys.h"
#include "kv/api/protocol/call_stream.h"
#include "kv/api/protocol/methods.h"
#include "kv/auth/errors.h"
#include "kv/auth/rights.h"
#include "kv/auth/tokens.h"

namespace cairn::kv::api {

// Dependencies of AccessControl. Without `state`, auth is disabled and the rest is unused.
struct AuthDependencies {
  std::function<std::shared_ptr<const auth::State>()> state = nullptr;
  SeekLeasedKey seek_leased_key = nullptr;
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
  bool exempt = false;                            // A flag opens this call to anyone, so every check passes.
  auth::Tokens::LogoutFlag logged_out = nullptr;  // Only for a stream with a simple token.

  [[nodiscard]] bool HasLoggedOut() const { return logged_out != nullptr && *logged_out; }
};

// The permission that a request needs beyond Method::access. Not evaluated for root.
using Requirement = std::function<absl::StatusOr<bool>(const auth::Rights&)>;

Requirement ReadAccessTo(const etcdserverpb::RangeRequest& range);

// Authenticates and authorizes callers against this member's applied state. Thread-safe.
class AccessControl {
 public:
  explicit AccessControl(const AuthDependencies& deps)
      : deps_(deps),
        audited_keys_(deps.audit_log != nullptr ? deps.audit_log->prefixes() : std::vector<std::string>(),
                      deps.seek_leased_key) {}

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
  absl::Status AuthorizeHttp(std::string_view path, AccessLevel level, std::string_view authorization,
                             std::string_view address);

  // kPermission and kPerWatch without a requirement are denied to all but root.
  [[nodiscard]] absl::Status Check(const CallerIdentity& caller, AccessLevel level,
                                   const Requirement& requirement = nullptr) const;
  [[nodiscard]] absl::StatusOr<bool> AllowsLease(const auth::Rights& rights, auth::Access access,
                                                 LeaseId id) const;

  // Wraps the command with its sender, for the applier to authorize.
  [[nodiscard]] Payload AsUser(const Principal& principal, Payload command) const;

  // Describes a request for Record(); empty unless the audit log needs it.
  [[nodiscard]] std::string DescribeForAudit(const Method& method, std::string_view request) const;
  [[nodiscard]] const AuditedKeys& audited_keys() const { return audited_keys_; }
  // Counts a denial and writes an audit record if due. Both fill in what their other arguments tell.
  void Record(const Method& method, const CallerIdentity& caller, AuditRecord record);
  void Record(const CallContext& context, const CallerIdentity& caller, AuditRecord record);
  // Changes when a logout has ended the token of an open stream.
  [[nodiscard]] std::uint64_t logouts() const {
    return deps_.tokens != nullptr ? deps_.tokens->watched_logouts() : 0;
  }
  [[nodiscard]] std::uint64_t denials() const { return denials_; }
  // The denials of LeaseKeepAlive for a missing or expired token.
  [[nodiscard]] std::uint64_t unauthenticated_renewals() const { return unauthenticated_renewals_; }

 private:
  [[nodiscard]] CallerIdentity OwnerOf(std::string_view token) const;
  [[nodiscard]] CallerIdentity Identify(const CallContext& context) const;

  const AuthDependencies& deps_;
  const AuditedKeys audited_keys_;
  const std::shared_ptr<const auth::State> empty_ = std::make_shared<auth::State>();
  std::atomic<std::uint64_t> denials_{0};
  std::atomic<std::uint64_t> unauthenticated_renewals_{0};
};

}  // namespace cairn::kv::api

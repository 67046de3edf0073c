#include "jepsen/checker/auth.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "jepsen/checker/analysis.h"

namespace cairn::jepsen {
namespace {

using AuthKind = AuthOperation::Kind;
using AuthOperations = std::vector<const AuthOperation*>;

// The values that a permission (0 or 1) or a password (its generation) may have had during an interval.
struct PossibleSettings {
  std::set<std::int64_t> values;
  const AuthOperation* last = nullptr;  // The latest change acknowledged before the interval, if any.

  bool IsOnly(std::int64_t value) const { return values.size() == 1 && values.contains(value); }
};

PossibleSettings SettingsDuring(const AuthOperations& changes, std::int64_t start, std::int64_t end) {
  PossibleSettings possible;
  for (const AuthOperation* change : changes) {
    if (change->call.latest() >= start) continue;
    if (possible.last == nullptr || change->call.start > possible.last->call.start) possible.last = change;
  }
  if (possible.last == nullptr) possible.values.insert(0);
  for (const AuthOperation* change : changes) {
    const bool replaced = possible.last != nullptr && change->call.latest() < possible.last->call.start;
    if (replaced || change->call.start > end) continue;
    const std::int64_t granted = change->kind == AuthKind::kGrant ? 1 : 0;
    possible.values.insert(change->kind == AuthKind::kPassword ? change->generation : granted);
  }
  return possible;
}

std::string DescribeAuth(const AuthOperation& operation) {
  constexpr auto kNames = std::to_array<std::string_view>(
      {"grant", "revocation", "password change", "login", "get", "put", "watch event"});
  return fmt::format("the {} of process {} at {}", kNames[static_cast<std::size_t>(operation.kind)],
                     operation.call.process, Seconds(operation.call.start));
}

class UserChecker {
 public:
  UserChecker(const AuthOperations& operations, bool tolerate_watches, Analysis& analysis)
      : tolerate_watches_(tolerate_watches), analysis_(analysis) {
    for (const AuthOperation* operation : operations) {
      if (operation->kind == AuthKind::kPut) puts_[operation->value] = operation;
      if (operation->call.outcome == CallOutcome::kFail) continue;
      if (operation->kind == AuthKind::kPassword) passwords_.push_back(operation);
      if (operation->kind == AuthKind::kGrant || operation->kind == AuthKind::kRevoke) {
        permissions_.push_back(operation);
      }
    }
  }

  void Check(const AuthOperation& operation) {
    const AuthKind kind = operation.kind;
    if (kind == AuthKind::kLogin || kind == AuthKind::kGet || kind == AuthKind::kPut) {
      if (operation.call.ok()) CheckAllowed(operation, operation.call.end);
      if (operation.denied) CheckDenied(operation);
    }
    const auto put = puts_.find(operation.saw);
    if (operation.call.ok() && put != puts_.end()) CheckObserved(*put->second, operation);
  }

 private:
  // `request` took effect by `end`.
  void CheckAllowed(const AuthOperation& request, std::int64_t end) {
    if (request.as_root) return;
    const PossibleSettings password = SettingsDuring(passwords_, request.call.start, end);
    if (!password.values.contains(request.generation)) {
      Add("old password accepted", request, "succeeded with outdated credentials", password.last);
    }
    const PossibleSettings permission = SettingsDuring(permissions_, request.call.start, end);
    if (request.kind != AuthKind::kLogin && permission.IsOnly(0)) {
      Add("access without permission", request, "succeeded", permission.last);
    }
  }

  void CheckDenied(const AuthOperation& request) {
    if (request.as_root) return Add("wrongly denied", request, "was denied to root", nullptr);
    const PossibleSettings password = SettingsDuring(passwords_, request.call.start, request.call.end);
    if (!password.IsOnly(request.generation)) return;
    if (request.kind == AuthKind::kLogin) {
      return Add("wrongly denied", request, "failed with the current password", password.last);
    }
    const PossibleSettings permission = SettingsDuring(permissions_, request.call.start, request.call.end);
    if (permission.IsOnly(1)) Add("wrongly denied", request, "was denied", permission.last);
  }

  void CheckObserved(const AuthOperation& put, const AuthOperation& observer) {
    if (put.call.outcome == CallOutcome::kFail) {
      Add("rejected write applied", observer, fmt::format("saw {}", put.value), &put);
    }
    if (put.call.outcome == CallOutcome::kUnknown) CheckAllowed(put, observer.call.end);
    if (observer.kind != AuthKind::kEvent) return;
    // An event that was written before the revocation may arrive at any time.
    const PossibleSettings permission = SettingsDuring(permissions_, put.call.start, observer.call.end);
    if (!permission.IsOnly(0)) return;
    if (tolerate_watches_ && permission.last != nullptr)
      return analysis_.Tolerate(kWatchOutlivesPermission.description);
    Add("event without permission", observer,
        fmt::format("delivered a value written at {}", Seconds(put.call.start)), permission.last);
  }

  void Add(std::string rule, const AuthOperation& operation, std::string_view what,
           const AuthOperation* cause) {
    Anomaly anomaly{.rule = std::move(rule),
                    .reason = fmt::format("user {}: {} {}", operation.user, DescribeAuth(operation), what)};
    if (cause != nullptr) {
      anomaly.reason += fmt::format(", although {} was {}", DescribeAuth(*cause),
                                    cause->call.ok() ? "already acknowledged" : "rejected");
      anomaly.operations.push_back(cause->call.operation);
    }
    anomaly.operations.push_back(operation.call.operation);
    analysis_.Add(std::move(anomaly));
  }

  const bool tolerate_watches_;
  Analysis& analysis_;
  AuthOperations permissions_;
  AuthOperations passwords_;
  std::map<std::string_view, const AuthOperation*> puts_;  // By value.
};

}  // namespace

Analysis CheckAuth(std::span<const AuthOperation> history, bool tolerate_watches) {
  std::map<std::string_view, AuthOperations> users;
  for (const AuthOperation& operation : history) users[operation.user].push_back(&operation);
  Analysis analysis;
  for (const auto& [user, operations] : users) {
    UserChecker checker(operations, tolerate_watches, analysis);
    for (const AuthOperation* operation : operations) checker.Check(*operation);
  }
  return analysis;
}

}  // namespace cairn::jepsen

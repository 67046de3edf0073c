#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "jepsen/checker/analysis.h"

namespace cairn::jepsen {

// An operation of the auth workload. Each user has one key, and starts without permission for it and with a
// password of generation 0.
struct AuthOperation {
  enum class Kind : std::uint8_t { kGrant, kRevoke, kPassword, kLogin, kGet, kPut, kEvent };

  Call call;
  Kind kind = Kind::kGet;
  std::string user = {};
  bool as_root = false;         // The administrator accesses the user's key.
  bool denied = false;          // Missing permission or, for a login, a wrong password.
  std::int64_t generation = 0;  // The password that is set or tried, or that the token was issued for.
  std::string value = {};       // The unique value of a put.
  std::string saw = {};         // The value read, delivered or replaced; empty if none.
};

// Checks that each request was decided by a permission and password that could be in effect while it was in
// flight. A change of unknown outcome may take effect at any later time.
//
// Rules: "access without permission", "event without permission", "old password accepted", "wrongly denied",
// "rejected write applied". `tolerate_watches`: see kWatchOutlivesPermission.
Analysis CheckAuth(std::span<const AuthOperation> history, bool tolerate_watches);

}  // namespace cairn::jepsen

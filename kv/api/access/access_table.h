#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "kv/api/protocol/methods.h"

namespace cairn::kv::api {

enum class Surface : std::uint8_t { kClientRpc, kPeerRpc, kHttp };

// The access that a request needs while auth is enabled. access_table.cc lists it for every RPC and path.
enum class AccessLevel : std::uint8_t {
  kUnlisted,  // Not in the table: denied even to root.
  kNothing,
  kUser,
  // A user with permission for the request's keys. The applier checks writes. A handler that reads must state
  // a Requirement, or its response is replaced by a denial.
  kPermission,
  kPerWatch,  // As kPermission, but a denial cancels one watch and leaves the stream open.
  kBackup,    // This and the next: root, or a user with that right (kv/auth/rights.h).
  kOnCall,
  kRoot,
};

struct AccessRule {
  Surface surface = Surface::kClientRpc;
  std::string_view path = {};  // A trailing slash makes it a prefix.
  AccessLevel level = AccessLevel::kUnlisted;
  bool audited = false;  // Recorded whatever its result. Denials always are.
};

std::span<const AccessRule> AccessRules();
const AccessRule& RuleFor(Surface surface, std::string_view path);
const AccessRule& RuleFor(MethodIndex method);

}  // namespace cairn::kv::api

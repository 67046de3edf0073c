#pragma once

#include <cstdint>
#include <string_view>

#include "kv/api/protocol/methods.h"

namespace cairn::kv::api {

enum class Surface : std::uint8_t { kClientRpc, kPeerRpc, kHttp };

// What a request needs while auth is enabled.
enum class Need : std::uint8_t {
  kUnlisted,  // There is no row: it is denied, also to root.
  kNothing,
  kUser,
  // A user, and permission for what the request names. The applier checks writes. A service that reads must
  // state a Requirement, or its response is replaced by a denial.
  kPermission,
  kPerWatch,  // As kPermission, but a denial cancels one watch and leaves the stream open.
  kRoot,
};

struct AccessRule {
  Surface surface = Surface::kClientRpc;
  std::string_view path = {};  // One that ends in a slash covers everything below it.
  Need need = Need::kUnlisted;
  bool audited = false;  // Recorded whatever its result. Denials always are.
};

const AccessRule& RuleFor(Surface surface, std::string_view path);
const AccessRule& RuleFor(MethodIndex method);

}  // namespace cairn::kv::api

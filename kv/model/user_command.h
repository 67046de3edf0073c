#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "kv/model/command.h"

namespace cairn::kv {

// The sender of a request, as authenticated by the member that received it.
struct Principal {
  std::string user = {};  // Empty: anonymous.
  // The auth revision at which the password was checked; 0 for a client certificate.
  std::uint64_t login_revision = 0;
};

// A command of kind kAsUser: the login revision and the name's length as varints, the name, then `command`.
Payload EncodeAsUser(const Principal& principal, std::string_view command);

struct UserCommand {
  Principal principal;
  Command command;
};
// Decodes the body of a kAsUser envelope. Nullopt if it is malformed or contains another kAsUser.
std::optional<UserCommand> DecodeAsUser(std::string_view body);

}  // namespace cairn::kv

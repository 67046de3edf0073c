#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "kv/model/command.h"

namespace cairn::kv {

// Who sent a request, as established by the member that received it.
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
// Of the body of such a command. Nothing if it is malformed or holds another kAsUser.
std::optional<UserCommand> DecodeAsUser(std::string_view body);

}  // namespace cairn::kv

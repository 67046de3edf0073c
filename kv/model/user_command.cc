#include "kv/model/user_command.h"

#include <utility>

#include "kv/model/wire.h"

namespace cairn::kv {

Payload EncodeAsUser(const Principal& principal, std::string_view command) {
  constexpr std::size_t kHeaderAndVarints = 2 + 2 * 10;
  std::string bytes;
  bytes.reserve(kHeaderAndVarints + principal.user.size() + command.size());
  AppendCommandHeader(bytes, CommandKind::kAsUser);
  wire::AppendVarint(bytes, principal.login_revision);
  wire::AppendVarint(bytes, principal.user.size());
  bytes.append(principal.user).append(command);
  return Payload::FromString(std::move(bytes));
}

std::optional<UserCommand> DecodeAsUser(std::string_view body) {
  const std::optional<std::uint64_t> revision = wire::TakeVarint(body);
  const std::optional<std::uint64_t> length = wire::TakeVarint(body);
  if (!revision || !length || *length > body.size()) return std::nullopt;
  const absl::StatusOr<Command> command = DecodeCommand(body.substr(*length));
  if (!command.ok() || command->kind == CommandKind::kAsUser) return std::nullopt;
  return UserCommand{.principal = {.user = std::string(body.substr(0, *length)), .login_revision = *revision},
                     .command = *command};
}

}  // namespace cairn::kv

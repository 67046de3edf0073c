#include "kv/model/session_command.h"

#include <string>
#include <utility>

#include "kv/model/wire.h"

namespace cairn::kv {

Payload EncodeInSession(const SessionSequence& position, CommandKind kind, std::string_view request,
                        WallTime now) {
  std::string bytes;
  bytes.reserve(2 + kSessionOverhead + request.size() + kClockReadingBytes);
  AppendCommandHeader(bytes, CommandKind::kInSession);
  wire::AppendVarint(bytes, static_cast<std::uint64_t>(position.session.value()));
  wire::AppendVarint(bytes, position.sequence);
  wire::AppendVarint(bytes, position.acknowledged);
  wire::AppendVarint(bytes, position.in_order ? 1 : 0);
  AppendCommandHeader(bytes, kind);
  bytes.append(request);
  AppendClockReading(bytes, kind, now);
  return Payload::FromString(std::move(bytes));
}

std::optional<SessionCommand> DecodeInSession(std::string_view body) {
  const std::optional<std::uint64_t> session = wire::TakeVarint(body);
  const std::optional<std::uint64_t> sequence = wire::TakeVarint(body);
  const std::optional<std::uint64_t> acknowledged = wire::TakeVarint(body);
  const std::optional<std::uint64_t> in_order = wire::TakeVarint(body);
  if (!session || !sequence || !acknowledged || !in_order) return std::nullopt;
  const absl::StatusOr<Command> command = DecodeCommand(body);
  if (!command.ok() || command->kind == CommandKind::kInSession || command->kind == CommandKind::kAsUser)
    return std::nullopt;
  return SessionCommand{.position = {.session = SessionId{static_cast<std::int64_t>(*session)},
                                     .sequence = *sequence,
                                     .acknowledged = *acknowledged,
                                     .in_order = *in_order != 0},
                        .command = *command};
}

}  // namespace cairn::kv

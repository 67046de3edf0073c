#include "kv/model/command.h"

#include <string>
#include <utility>

#include "kv/model/wire.h"

namespace cairn::kv {
namespace {

constexpr std::size_t kHeaderBytes = 2;
constexpr std::uint8_t kCommandVersion = 1;
// The tag of field 536,870,000 as a fixed64.
constexpr std::string_view kClockReadingTag = "\x81\xc7\xff\xff\x0f";
constexpr int kClockReadingBits = 64;

bool CanWriteRevision(CommandKind kind) {
  using enum CommandKind;
  return kind == kPut || kind == kDeleteRange || kind == kTxn || kind == kLeaseRevoke || kind == kLeaseExpire;
}

}  // namespace

void AppendCommandHeader(std::string& out, CommandKind kind) {
  out.push_back(static_cast<char>(kind));
  out.push_back(static_cast<char>(kCommandVersion));
}

std::size_t ClockReadingSize(CommandKind kind, WallTime now) {
  return CanWriteRevision(kind) && now > kUnknownTime && now <= kMaxWallTime ? kClockReadingBytes : 0;
}

void AppendClockReading(std::string& out, CommandKind kind, WallTime now) {
  if (ClockReadingSize(kind, now) == 0) return;
  out.append(kClockReadingTag);
  for (int shift = 0; shift < kClockReadingBits; shift += 8)
    out.push_back(static_cast<char>(now.value() >> shift));
}

WallTime ClockReadingOf(const Command& command) {
  if (command.body.size() < kClockReadingBytes) return kUnknownTime;
  const std::string_view end = command.body.substr(command.body.size() - kClockReadingBytes);
  wire::FieldReader field(end);
  if (!end.starts_with(kClockReadingTag) || !field.Next()) return kUnknownTime;
  const WallTime reading{static_cast<std::int64_t>(field.varint())};
  return ClockReadingSize(command.kind, reading) != 0 ? reading : kUnknownTime;
}

Command WithoutClockReading(Command command) {
  if (ClockReadingOf(command) != kUnknownTime) command.body.remove_suffix(kClockReadingBytes);
  return command;
}

Payload EncodeCommand(CommandKind kind, std::string_view body, WallTime now) {
  std::string bytes;
  bytes.reserve(kHeaderBytes + body.size() + kClockReadingBytes);
  AppendCommandHeader(bytes, kind);
  bytes.append(body);
  AppendClockReading(bytes, kind, now);
  return Payload::FromString(std::move(bytes));
}

absl::StatusOr<Command> DecodeCommand(std::string_view payload) {
  if (payload.size() < kHeaderBytes) {
    return absl::InvalidArgumentError("a command has at least two bytes: kind and version");
  }
  return Command{.kind = static_cast<CommandKind>(payload[0]),
                 .version = static_cast<std::uint8_t>(payload[1]),
                 .body = payload.substr(kHeaderBytes)};
}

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

#include "kv/model/command.h"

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

}  // namespace cairn::kv

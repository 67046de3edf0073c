#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "kv/model/command.h"
#include "kv/model/revision.h"

namespace cairn::kv {

// A request's session ID and sequence number. A retry repeats them and gets the first attempt's response.
struct SessionSequence {
  SessionId session;
  std::uint64_t sequence = 0;      // Starts at 1; unique per request.
  std::uint64_t acknowledged = 0;  // The client will not retry sequence numbers up to this one.
  bool in_order = false;           // Rejected unless the preceding sequence number was applied.

  friend bool operator==(const SessionSequence&, const SessionSequence&) = default;
};

// The maximum size of the envelope: a header, a flag and three varints.
inline constexpr std::size_t kSessionOverhead = 2 + 1 + 3 * 10;

// Encodes a kInSession envelope: four varints, then the inner command. Copies the request once.
Payload EncodeInSession(const SessionSequence& position, CommandKind kind, std::string_view request,
                        WallTime now = kUnknownTime);

struct SessionCommand {
  SessionSequence position;
  Command command;
};
// Decodes the body of a kInSession envelope. Nullopt if it is malformed or contains another envelope.
std::optional<SessionCommand> DecodeInSession(std::string_view body);

}  // namespace cairn::kv

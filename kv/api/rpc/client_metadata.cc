#include "kv/api/rpc/client_metadata.h"

#include <fmt/format.h>

#include <charconv>
#include <cstdint>

#include "kv/api/access/access_control.h"

namespace cairn::kv::api {
namespace {

// Whether the text is a decimal number, not below `least`, and nothing else.
template <typename Number>
bool Parse(std::string_view text, Number least, Number& number) {
  const char* const end = text.data() + text.size();
  const auto [rest, error] = std::from_chars(text.data(), end, number);
  return error == std::errc() && rest == end && number >= least;
}

}  // namespace

void SessionMetadata::Set(std::string_view name, std::string_view text) {
  if (name == "cairn-session") session = text;
  if (name == "cairn-sequence") sequence = text;
  if (name == "cairn-answered") acknowledged = text;
}

absl::StatusOr<SessionSequence> SessionMetadata::SequenceFor(const MethodInfo& method) const {
  if ((session.empty() && sequence.empty()) || method.reads) return SessionSequence{};
  if (!method.in_session) {
    return absl::InvalidArgumentError(
        fmt::format("cairn: {} cannot be asked for in a session: leave cairn-session out", method.Path()));
  }
  std::int64_t id = 0;
  SessionSequence parsed;
  bool valid = Parse<std::int64_t>(session, 1, id) && Parse<std::uint64_t>(sequence, 1, parsed.sequence);
  parsed.acknowledged = parsed.sequence - 1;
  if (!acknowledged.empty()) valid = valid && Parse<std::uint64_t>(acknowledged, 0, parsed.acknowledged);
  if (!valid) {
    return absl::InvalidArgumentError(
        "cairn: a request in a session has cairn-session and cairn-sequence, both decimal numbers above 0");
  }
  parsed.session = SessionId{id};
  return parsed;
}

ClientMetadata ReadMetadata(const grpc::ServerContext& context) {
  ClientMetadata metadata;
  for (const auto& [key, value] : context.client_metadata()) {
    const std::string_view name(key.data(), key.size());
    const std::string_view text(value.data(), value.size());
    if (name == "hasleader") metadata.require_leader = text == "true";
    if (name == "client-api-version") metadata.api_version = text;
    if (name == "token" || (name == "authorization" && metadata.token.empty())) metadata.token = text;
    if (name == "traceparent") metadata.traceparent = text;
    if (name.starts_with(kSessionMetadata)) metadata.session.Set(name, text);
  }
  metadata.token = WithoutBearer(metadata.token);
  return metadata;
}

}  // namespace cairn::kv::api

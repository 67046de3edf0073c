#include "kv/api/protocol/call_stream.h"

#include <absl/hash/hash.h>
#include <fmt/format.h>

#include <charconv>
#include <cstdint>
#include <utility>

#include "raft/base/checksum.h"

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

absl::StatusOr<SessionSequence> SessionMetadata::SequenceFor(const Method& method) const {
  if ((session.empty() && sequence.empty()) || method.reads) return SessionSequence{};
  if (!method.in_session) {
    return absl::InvalidArgumentError(
        fmt::format("cairn: {} cannot be asked for in a session: leave cairn-session out", method.path));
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

void ClientMetadata::Set(std::string_view name, std::string_view text) {
  if (name == "hasleader" && !std::exchange(has_leader_field, true)) require_leader = text == "true";
  if (name == "client-api-version" && api_version.empty()) api_version = text;
  if (name == "token" && !text.empty() && !std::exchange(has_token_field, true)) token = WithoutBearer(text);
  if (name == "authorization" && token.empty()) token = WithoutBearer(text);
  if (name == "traceparent" && traceparent.empty()) traceparent = text;
  if (name == "user-agent" && user_agent.empty()) user_agent = text;
  if (name == "cairn-snapshot-format" && !snapshot_format) snapshot_format = text;
  if (name == "cairn-snapshot-consistency" && !snapshot_consistency) snapshot_consistency = text;
  if (name == "cairn-session") session.session = text;
  if (name == "cairn-sequence") session.sequence = text;
  if (name == "cairn-answered") session.acknowledged = text;
}

std::string_view WithoutBearer(std::string_view token) {
  constexpr std::string_view kBearer = "Bearer ";
  return token.starts_with(kBearer) ? token.substr(kBearer.size()) : token;
}

std::shared_ptr<ClientConnection> ClientConnection::Make(std::string address, const void* identity) {
  auto connection = std::make_shared<ClientConnection>();
  connection->last_flow.connection =
      static_cast<std::uint32_t>(absl::HashOf(address, identity) | 1);  // Never 0.
  connection->address = std::move(address);
  return connection;
}

raft::Flow ClientConnection::FlowOf(std::string_view user) {
  // A checksum, because all members must compute the same number.
  last_flow.user = user.empty() ? 0 : static_cast<std::uint32_t>(Checksum(user));
  return last_flow;
}

}  // namespace cairn::kv::api

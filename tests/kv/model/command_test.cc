#include "kv/model/command.h"

#include <gtest/gtest.h>

#include <limits>
#include <string>

namespace cairn::kv::test {
namespace {

std::string_view BodyOf(const Payload& payload) { return DecodeCommand(payload.bytes())->body; }

TEST(SessionCommand, WrapsTheWholeCommand) {
  const SessionSequence place{.session = SessionId{300}, .sequence = 7, .acknowledged = 5, .in_order = true};
  const Payload payload = EncodeInSession(place, CommandKind::kPut, "request");
  // On disks and between members: kind and version, the place, kind and version of what is in it.
  EXPECT_EQ(payload.bytes(), std::string("\x43\x01\xac\x02\x07\x05\x01\x01\x01request"));
  const std::optional<SessionCommand> decoded = DecodeInSession(BodyOf(payload));
  ASSERT_TRUE(decoded.has_value());
  EXPECT_EQ(decoded->position, place);
  EXPECT_EQ(decoded->command.kind, CommandKind::kPut);
  EXPECT_EQ(decoded->command.body, "request");
}

TEST(SessionCommand, StaysWithinTheDeclaredOverhead) {
  constexpr std::uint64_t kMost = std::numeric_limits<std::uint64_t>::max();
  const SessionSequence place{
      .session = SessionId{-1}, .sequence = kMost, .acknowledged = kMost, .in_order = true};
  EXPECT_EQ(EncodeInSession(place, CommandKind::kTxn, "x").size(),
            EncodeCommand(CommandKind::kTxn, "x").size() + kSessionOverhead);
}

TEST(SessionCommand, RejectsMalformedEnvelopes) {
  const Payload inner = EncodeInSession({SessionId{1}, 1}, CommandKind::kPut, "r");
  const Payload nested = EncodeInSession({SessionId{1}, 2}, CommandKind::kInSession, BodyOf(inner));
  EXPECT_FALSE(DecodeInSession(BodyOf(nested)).has_value());
  for (std::size_t size = 0; size < 6; ++size) {
    EXPECT_FALSE(DecodeInSession(BodyOf(inner).substr(0, size)).has_value()) << size;
  }
}

}  // namespace
}  // namespace cairn::kv::test

#include "cmd/cairnctl/commands/diagnose/state_verdict.h"

#include <gtest/gtest.h>

namespace cairn::ctl {
namespace {

TEST(StateVerdict, EqualMembers) {
  const StateVerdict verdict =
      CompareStates({{.endpoint = "a", .digest = 1, .hash = 2}, {.endpoint = "b", .digest = 1, .hash = 2}});
  EXPECT_TRUE(verdict.equal);
  EXPECT_FALSE(verdict.damaged);
  EXPECT_EQ(verdict.text,
            "a: digest 0000000000000001, history 00000002; as the others\n"
            "b: digest 0000000000000001, history 00000002; as the others\n");
}

TEST(StateVerdict, BlamesTheMinority) {
  const StateVerdict verdict = CompareStates({{.endpoint = "a", .digest = 1, .hash = 2},
                                              {.endpoint = "b", .digest = 3, .hash = 2},
                                              {.endpoint = "c", .digest = 1, .hash = 2}});
  EXPECT_TRUE(verdict.damaged);
  EXPECT_NE(verdict.text.find("b: digest 0000000000000003, history 00000002; its digest differs from that of "
                              "the majority\n"),
            std::string::npos)
      << verdict.text;
  EXPECT_NE(verdict.text.find("c: digest 0000000000000001, history 00000002; as the others\n"),
            std::string::npos);
}

TEST(StateVerdict, OneAgainstOneNamesBoth) {
  const StateVerdict verdict =
      CompareStates({{.endpoint = "a", .digest = 1, .hash = 2}, {.endpoint = "b", .digest = 1, .hash = 3}});
  EXPECT_TRUE(verdict.damaged);
  EXPECT_EQ(verdict.text.find("as the others"), std::string::npos) << verdict.text;
}

TEST(StateVerdict, AnUnconfirmedCopyMakesNoMajority) {
  const MemberState source{.endpoint = "a", .digest = 1, .hash = 2};
  const MemberState copy{.endpoint = "c", .digest = 1, .hash = 2, .unconfirmed_copy = true};
  EXPECT_TRUE(CompareStates({source, copy}).equal);
  const StateVerdict verdict = CompareStates({source, {.endpoint = "b", .digest = 3, .hash = 2}, copy});
  EXPECT_TRUE(verdict.damaged);
  EXPECT_EQ(verdict.text.find("differs from that of the majority"), std::string::npos) << verdict.text;
  EXPECT_TRUE(verdict.text.ends_with("it is only a copy of another member\n")) << verdict.text;
}

TEST(StateVerdict, AnUnreachableMemberIsNeitherDamagedNorEqual) {
  const StateVerdict verdict = CompareStates({{.endpoint = "a", .digest = 1, .hash = 2},
                                              {.endpoint = "b", .failure = "cannot connect"},
                                              {.endpoint = "c", .digest = 1, .hash = 2}});
  EXPECT_FALSE(verdict.equal);
  EXPECT_FALSE(verdict.damaged);
}

TEST(StateVerdict, AMissingValueIsNotEqual) {
  const MemberState whole{.endpoint = "a", .digest = 1, .hash = 2};
  EXPECT_FALSE(CompareStates({whole, {.endpoint = "b", .hash = 2}}).equal);
  EXPECT_FALSE(CompareStates({whole, {.endpoint = "b", .digest = 1}}).equal);
  EXPECT_FALSE(CompareStates({whole, {.endpoint = "b"}}).damaged);
  EXPECT_TRUE(CompareStates({whole, {.endpoint = "b", .digest = 1, .digest_only = true}}).equal);
}

}  // namespace
}  // namespace cairn::ctl

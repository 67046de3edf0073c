#include "kv/feature/etcd/swap/comparison.h"

#include <gtest/gtest.h>

namespace cairn::kv::etcd::swap {
namespace {

class Comparisons : public testing::Test {
 protected:
  using Kind = DataComparison::Verdict::Kind;
  using Summary = kv::v1::DataSummary;

  // Members 1 to 3 vote, and 4 is a learner.
  static State With(std::uint64_t member, std::uint64_t digest,
                    Summary::Outcome outcome = Summary::COMPLETE) {
    State state;
    state.set_member(member);
    state.set_compares(true);
    state.mutable_summary()->set_outcome(outcome);
    state.mutable_summary()->set_digest(digest);
    auto& voters = *state.mutable_origin()->add_quorum();
    for (std::uint64_t id = 1; id <= 4; ++id) {
      if (id < 4) voters.add_ids(id);
      State::Peer& peer = *state.add_peers();
      peer.set_id(id);
      peer.set_name(std::string("n").append(std::to_string(id)));
    }
    return state;
  }
  DataComparison::Verdict Decide(const std::vector<State>& present) {
    return comparison_.Decide(own_, present);
  }

  State own_ = With(1, 7);
  DataComparison comparison_;
};

TEST_F(Comparisons, ADifferenceOutlastsTheMemberThatShowedIt) {
  EXPECT_EQ(Decide({With(2, 8)}).kind, Kind::kStop);
  EXPECT_EQ(Decide({With(3, 0, Summary::BEHIND)}).kind, Kind::kStop);
}

TEST_F(Comparisons, ALearnerMakesNoMajority) {
  EXPECT_EQ(Decide({With(2, 8), With(4, 7)}).kind, Kind::kStop);
}

TEST_F(Comparisons, OnlyAMajorityOverridesAMemberThatCannotConvert) {
  EXPECT_EQ(Decide({With(2, 0, Summary::FAILED)}).kind, Kind::kStop);
  EXPECT_EQ(Decide({With(3, 7)}).kind, Kind::kTake);
}

TEST_F(Comparisons, AMemberThatIsTooFarBehindOrOfAnEarlierReleaseMakesNoMajority) {
  State earlier;
  earlier.set_member(2);
  for (const State& peer : {earlier, With(2, 0, Summary::BEHIND)}) {
    const DataComparison::Verdict verdict = Decide({peer});
    EXPECT_EQ(verdict.kind, Kind::kStop);
    EXPECT_NE(verdict.problem.find("n3 (3), or restart with --trust-etcd-member=1 "), std::string::npos);
  }
  EXPECT_EQ(Decide({With(3, 7)}).kind, Kind::kTake);
}

TEST_F(Comparisons, AMinoritySufficesIfAllOtherVotersAreTooFarBehind) {
  const DataComparison::Verdict verdict = Decide({With(2, 0, Summary::BEHIND), With(3, 0, Summary::BEHIND)});
  EXPECT_EQ(verdict.kind, Kind::kTake);
  EXPECT_NE(verdict.problem, "");
}

TEST_F(Comparisons, TheTrustedMemberMustBeUnambiguousAndPresent) {
  State peer = With(2, 7);
  for (const char* name : {"n9", "n3"}) {
    peer.set_trusted(name);
    EXPECT_EQ(Decide({peer}).kind, Kind::kStop);
  }
  own_.set_trusted("n1");
  EXPECT_EQ(Decide({peer, With(3, 8)}).kind, Kind::kStop);
  own_.set_trusted("3");
  EXPECT_EQ(Decide({peer, With(3, 8)}).digest, 8);
}

}  // namespace
}  // namespace cairn::kv::etcd::swap

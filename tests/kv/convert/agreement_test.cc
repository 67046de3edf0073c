#include "kv/convert/agreement.h"

#include <gtest/gtest.h>

#include <map>
#include <random>
#include <set>
#include <vector>

namespace cairn::node::convert {
namespace {

// Members that restart, miss each other and see outdated states. A store is identified by its
// `applied_index`.
class AgreementModel {
 public:
  AgreementModel(std::size_t size, unsigned seed) : random_(seed), members_(size) {
    for (std::size_t i = 0; i < size; ++i) {
      State& state = members_[i].history.emplace_back();
      state.set_member(i + 1);
      // A majority has the acknowledged entries of term 2. The others have longer logs of term 1.
      state.mutable_origin()->set_last_term(i <= size / 2 ? 2 : 1);
      state.mutable_origin()->set_last_index((i <= size / 2 ? 10 : 20) + random_() % 2);
      auto& voters = *state.mutable_origin()->add_quorum();
      for (std::size_t id = 1; id <= size; ++id) voters.add_ids(id);
    }
  }

  // Steps one of the members from `first` on; the others are down.
  void Step(std::size_t first, bool faults) {
    Member& member = members_[first + random_() % (members_.size() - first)];
    if (faults && random_() % 10 == 0) member.agreement = {};
    std::vector<State> present;
    for (std::size_t i = first; i < members_.size(); ++i) {
      const std::vector<State>& history = members_[i].history;
      if (&members_[i] == &member || (faults && random_() % 2 == 0)) continue;
      present.push_back(faults && random_() % 4 == 0 ? history[random_() % history.size()] : history.back());
    }
    State state = member.history.back();
    Act(member.agreement.Next(state, present), state);
    member.history.push_back(state);
  }

  [[nodiscard]] const std::set<std::uint64_t>& chosen() const { return chosen_; }

 private:
  struct Member {
    std::vector<State> history;
    Agreement agreement;
  };

  void Act(const Agreement::Action& action, State& state) {
    using Kind = Agreement::Action::Kind;
    kv::v1::StoreOrigin& origin = *state.mutable_origin();
    if (action.kind == Kind::kPromise) {
      SetPromised(action.ballot, state);
    } else if (action.kind == Kind::kPropose) {
      if (!origin.has_ballot()) origin.set_applied_index(state.member());
      *origin.mutable_ballot() = state.promised();
    } else if (action.kind == Kind::kCopy) {
      const auto& source = members_[action.member - 1].history.back().origin();
      if (MayAccept(state, source)) origin = source;
    } else if (action.kind == Kind::kCommit) {
      EXPECT_EQ(origin.last_term(), 2);
      chosen_.insert(origin.applied_index());
    }
  }

  std::mt19937 random_;
  std::vector<Member> members_;
  std::set<std::uint64_t> chosen_;
};

TEST(Agreement, EveryMajorityChoosesTheSameCompleteStore) {
  for (unsigned seed = 0; seed < 400; ++seed) {
    const std::size_t size = 3 + seed % 3;
    AgreementModel model(size, seed);
    for (unsigned i = 0; i < seed % 100; ++i) model.Step(0, /*faults=*/true);
    for (int i = 0; i < 100; ++i) model.Step((size - 1) / 2, /*faults=*/false);
    ASSERT_EQ(model.chosen().size(), 1) << "seed " << seed;
  }
}

TEST(Agreement, AnUncommittedRemovalNeedsBothMajorities) {
  State own;
  own.set_member(1);
  own.mutable_origin()->add_quorum()->add_ids(1);
  auto& before = *own.mutable_origin()->add_quorum();
  before.add_ids(1);
  before.add_ids(2);
  State other;
  other.set_member(3);
  EXPECT_EQ(Agreement().Next(own, {other}).kind, Agreement::Action::Kind::kWait);
  other.set_member(2);
  EXPECT_EQ(Agreement().Next(own, {other}).kind, Agreement::Action::Kind::kPromise);
}

}  // namespace

}  // namespace cairn::node::convert

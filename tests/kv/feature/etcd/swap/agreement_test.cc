#include "kv/feature/etcd/swap/agreement.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <set>
#include <vector>

#include "kv/feature/etcd/swap/comparison.h"

namespace cairn::kv::etcd::swap {
namespace {

// Members that restart, miss each other and see outdated states. A store is identified by its
// `applied_index`. `data` has what each member's database contributes to its digest.
class AgreementModel {
 public:
  AgreementModel(const std::vector<std::uint64_t>& data, unsigned seed, const std::string& trusted = "")
      : random_(seed), members_(data.size()) {
    const std::size_t size = data.size();
    for (std::size_t i = 0; i < size; ++i) {
      State& state = members_[i].history.emplace_back();
      members_[i].data = data[i];
      state.set_member(i + 1);
      state.set_compares(true);
      state.set_trusted(trusted);
      // A majority has the acknowledged entries of term 2. The others have longer logs of term 1.
      state.mutable_origin()->set_last_term(i <= size / 2 ? 2 : 1);
      state.mutable_origin()->set_last_index((i <= size / 2 ? 10 : 20) + random_() % 2);
      auto& voters = *state.mutable_origin()->add_quorum();
      for (std::size_t id = 1; id <= size; ++id) {
        voters.add_ids(id);
        state.add_peers()->set_id(id);
      }
    }
  }

  // Steps one of the members from `first` on; the others are down.
  void Step(std::size_t first, bool faults) {
    Member& member = members_[first + random_() % (members_.size() - first)];
    State state = member.history.back();
    if (faults && random_() % 10 == 0) {
      member.agreement = {};
      member.comparison = {};
      state.clear_summary();
    }
    std::vector<State> present;
    for (std::size_t i = first; i < members_.size(); ++i) {
      const std::vector<State>& history = members_[i].history;
      if (&members_[i] == &member || (faults && random_() % 2 == 0)) continue;
      present.push_back(faults && random_() % 4 == 0 ? history[random_() % history.size()] : history.back());
    }
    Act(member.agreement.Next(state, present), present, state);
    member.history.push_back(state);
  }

  [[nodiscard]] const std::set<std::uint64_t>& chosen() const { return chosen_; }
  [[nodiscard]] std::uint64_t chosen_data() const { return chosen_data_; }
  [[nodiscard]] bool stopped() const { return stopped_; }

 private:
  struct Member {
    std::vector<State> history;
    Agreement agreement;
    DataComparison comparison;
    std::uint64_t data = 0;
  };

  void Summarize(const State& proposer, State& state) const {
    kv::v1::DataSummary& summary = *state.mutable_summary();
    summary.set_outcome(kv::v1::DataSummary::COMPLETE);
    summary.set_last_term(proposer.origin().last_term());
    summary.set_last_index(proposer.origin().last_index());
    summary.set_digest(summary.last_index() * 100 + members_[state.member() - 1].data);
  }

  void Propose(const std::vector<State>& present, State& state) {
    kv::v1::StoreOrigin& origin = *state.mutable_origin();
    if (!origin.has_ballot()) {
      if (!HasSummaryFor(state, state)) return Summarize(state, state);
      const auto verdict = members_[state.member() - 1].comparison.Decide(state, present);
      if (verdict.kind == DataComparison::Verdict::Kind::kStop) stopped_ = true;
      if (verdict.kind != DataComparison::Verdict::Kind::kTake) return;
      state.clear_summary();
      if (members_[verdict.member - 1].history.back().summary().digest() != verdict.digest) return;
      origin.set_digest(verdict.digest);
      origin.set_applied_index(state.member());
    }
    state.clear_summary();
    *origin.mutable_ballot() = state.promised();
  }

  void Act(const Agreement::Action& action, const std::vector<State>& present, State& state) {
    using Kind = Agreement::Action::Kind;
    kv::v1::StoreOrigin& origin = *state.mutable_origin();
    if (action.kind == Kind::kPromise) {
      SetPromised(action.ballot, state);
    } else if (action.kind == Kind::kPropose) {
      Propose(present, state);
    } else if (action.kind == Kind::kCopy) {
      const auto& source = members_[action.member - 1].history.back().origin();
      state.clear_summary();
      if (MayAccept(state, source)) origin = source;
    } else if (action.kind == Kind::kCommit) {
      EXPECT_EQ(origin.last_term(), 2);
      chosen_.insert(origin.applied_index());
      EXPECT_EQ(origin.digest() / 100, origin.last_index());
      chosen_data_ = origin.digest() % 100;
    } else if (const State* proposer = ProposerToAnswer(state, present)) {
      Summarize(*proposer, state);
    }
  }

  std::mt19937 random_;
  std::vector<Member> members_;
  std::set<std::uint64_t> chosen_;
  std::uint64_t chosen_data_ = 0;
  bool stopped_ = false;
};

TEST(Agreement, EveryMajorityChoosesTheSameCompleteStore) {
  for (unsigned seed = 0; seed < 400; ++seed) {
    const std::size_t size = 3 + seed % 3;
    AgreementModel model(std::vector<std::uint64_t>(size, 1), seed);
    for (unsigned i = 0; i < seed % 100; ++i) model.Step(0, /*faults=*/true);
    for (int i = 0; i < 150; ++i) model.Step((size - 1) / 2, /*faults=*/false);
    ASSERT_EQ(model.chosen().size(), 1) << "seed " << seed;
    ASSERT_FALSE(model.stopped()) << "seed " << seed;
  }
}

TEST(Agreement, OnlyTheDataOfAMajorityOrOfTheTrustedMemberSurvives) {
  for (unsigned seed = 0; seed < 300; ++seed) {
    std::mt19937 random(seed);
    std::vector<std::uint64_t> data(2 + seed % 4);
    for (std::uint64_t& each : data) each = 1 + random() % 3;
    std::uint64_t expected = 0;
    for (const std::uint64_t each : data) {
      if (2 * std::ranges::count(data, each) > std::ssize(data)) expected = each;
    }
    const bool trusts = seed % 5 == 0;
    if (trusts) expected = data.back();
    AgreementModel model(data, seed, trusts ? std::to_string(data.size()) : "");
    for (unsigned i = 0; i < seed % 200; ++i) model.Step(i / 40 % 2, /*faults=*/true);
    for (int i = 0; i < 200; ++i) model.Step(0, /*faults=*/false);
    ASSERT_EQ(model.chosen_data(), expected) << "seed " << seed;
    ASSERT_TRUE(expected == 0 ? model.stopped() : model.chosen().size() == 1) << "seed " << seed;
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

}  // namespace cairn::kv::etcd::swap

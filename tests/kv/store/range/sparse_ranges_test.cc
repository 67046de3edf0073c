#include "kv/store/range/sparse_ranges.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "etcd/rpc.pb.h"
#include "kv/model/errors.h"
#include "kv/store/range/range_query.h"
#include "kv/store/writer.h"
#include "raft/base/rng.h"
#include "raft/base/status.h"
#include "tests/kv/store/memory/memory_kv.h"

namespace cairn::kv::test {
namespace {

// The keys under "q/" come and go like a lock's.
class SparseRange : public testing::TestWithParam<std::uint64_t> {
 protected:
  using Keys = std::set<std::string>;
  static constexpr std::uint64_t kPastHolders = 400;

  SparseRange() {
    for (std::uint64_t i = 0; i < kPastHolders; ++i) Flip(fmt::format("q/{:03}", i));
    EndRequest();
    for (const std::string& key : Keys(live_)) Flip(key);
    EndRequest();
    EXPECT_TRUE(writer_.Commit().ok());
  }

  static std::shared_ptr<Generation> Open(std::size_t log_bytes) {
    Members members;
    members.config.voters = {raft::NodeId{1}};
    members.members = {MemberInfo{.id = raft::NodeId{1}}};
    return *Generation::Open({.kv = std::make_shared<MemoryKv>(), .name = "memory", .remove = {}},
                             {.count_log_bytes = log_bytes}, &members);
  }

  // Creates the key, or deletes it.
  void Flip(const std::string& key) {
    const std::optional<VersionInfo> old = writer_.view().Lookup(key, writer_.including_request()).value();
    EXPECT_TRUE((old ? writer_.Delete(key, *old) : writer_.Put(key, "v", LeaseId{0}, old)).ok());
    if (key.starts_with("q/") && live_.erase(key) == 0) live_.insert(key);
  }

  void EndRequest() {
    writer_.EndEntry({.term = raft::Term{1}, .index = raft::Index{++entries_}}, ClusterTime{1});
    history_[writer_.state().revision] = live_;
  }

  // A negative limit asks for the count alone.
  static absl::Status Check(const View& view, RevisionId at, const Keys& expected, std::int64_t limit = 0,
                            std::uint64_t max_keys = KeyBudget::kUnlimited) {
    etcdserverpb::RangeRequest request;
    request.set_key("q/");
    request.set_range_end("q0");
    limit < 0 ? request.set_count_only(true) : request.set_limit(limit);
    KeyBudget budget(max_keys);
    ResponseReservation uncounted;
    MessageWriter out(1 << 20);
    CAIRN_RETURN_IF_ERROR(AppendRange(
        view, request, at, {.max_bytes = 1 << 20, .budget = budget, .reservation = uncounted}, out));
    etcdserverpb::RangeResponse response;
    EXPECT_TRUE(response.ParseFromString(Flatten(std::move(out).Finish())));
    std::vector<std::string> found;
    for (const mvccpb::KeyValue& kv : response.kvs()) found.push_back(kv.key());
    std::vector<std::string> wanted(expected.begin(), expected.end());
    if (limit > 0 && std::ssize(wanted) > limit) wanted.resize(static_cast<std::size_t>(limit));
    if (limit < 0) wanted.clear();
    EXPECT_EQ(found, wanted) << "at " << at.main;
    EXPECT_EQ(response.count(), std::ssize(expected));
    EXPECT_EQ(response.more(), limit > 0 && wanted.size() < expected.size());
    return absl::OkStatus();
  }

  absl::Status CheckPublished(std::uint64_t max_keys) {
    const View view = View::Take(generation_).value();
    return Check(view, schema::EndOf(view.current()), history_.at(view.current()), 0, max_keys);
  }

  Rng rng_{GetParam()};
  // With odd seeds, the log forgets changes that a remembered range would need.
  const std::shared_ptr<Generation> generation_ = Open(GetParam() % 2 == 0 ? 4 << 20 : 2 << 10);
  Writer writer_{generation_, {}};
  std::uint64_t entries_ = 0;
  Keys live_;
  std::map<Revision, Keys> history_;
};

TEST_P(SparseRange, OnlyTheFirstReadWalksTheDeletedKeys) {
  EXPECT_EQ(CheckPublished(kPastHolders / 10), errors::WouldBlock());
  EXPECT_EQ(CheckPublished(KeyBudget::kUnlimited), absl::OkStatus());
  for (int i = 0; i < 200; ++i) {
    Flip(fmt::format("q/{:03}", i / 2 * 7));
    EndRequest();
    ASSERT_TRUE(writer_.Commit().ok());
    ASSERT_EQ(CheckPublished(kPastHolders / 10), absl::OkStatus());
  }
}

TEST_P(SparseRange, ReadsAtAnyRevisionFindWhatAWalkWould) {
  for (int step = 0; step < 2000 && !HasFailure(); ++step) {
    if (live_.size() > rng_.Below(40)) {
      Flip(std::string(*std::next(live_.begin(), static_cast<std::ptrdiff_t>(rng_.Below(live_.size())))));
    } else {
      Flip(fmt::format("{}/{:03}", rng_.Chance(3, 4) ? "q" : "r", rng_.Below(2 * kPastHolders)));
    }
    const auto limit = static_cast<std::int64_t>(rng_.Below(4)) - 1;
    if (rng_.Chance(1, 4)) {
      EXPECT_TRUE(Check(writer_.view(), writer_.including_request(), live_, limit).ok());
    }
    if (rng_.Chance(1, 2)) continue;
    EndRequest();
    if (rng_.Chance(1, 2)) {
      ASSERT_TRUE(writer_.Commit().ok());
    }
    if (rng_.Chance(2, 3)) continue;
    const View view = View::Take(generation_).value();
    const Revision revision{std::max<std::int64_t>(
        2, view.current().value() - static_cast<std::int64_t>(rng_.Below(rng_.Chance(1, 2) ? 1 : 50)))};
    EXPECT_TRUE(Check(view, schema::EndOf(revision), history_.at(revision), limit).ok());
  }
}

INSTANTIATE_TEST_SUITE_P(Seed, SparseRange, ::testing::Range<std::uint64_t>(0, 4));

}  // namespace
}  // namespace cairn::kv::test

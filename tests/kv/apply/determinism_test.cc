// Equal entries give equal states and responses, whatever the borders of batches, the size of the key index,
// the timing of the removal of history, and whatever a crash took away before the log was applied again.

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "tests/kv/apply/member_under_test.h"
#include "tests/kv/apply/random_requests.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::kv::test {
namespace {

// Everything a client can learn from an entry: code, text, revision and bytes. And the state's digest after
// it.
struct Responses {
  std::map<raft::Index, std::string> results;
  std::map<raft::Index, std::uint64_t> digests;
  friend bool operator==(const Responses&, const Responses&) = default;
};

std::string Describe(const KvResult& result) {
  return fmt::format("{} {} {} {}", static_cast<int>(result.status.code()), MessageOf(result.status),
                     result.revision, Flatten(result.body));
}

// Applies `entries` in batches of the sizes `next_size` gives.
template <typename NextSize>
void ApplyAll(MemberUnderTest& member, const std::vector<raft::Entry>& entries, NextSize&& next_size,
              Responses& responses) {
  auto begin = std::find_if(
      entries.begin(), entries.end(),
      [applied = member.applied()](const raft::Entry& entry) { return entry.id.index > applied; });
  while (begin != entries.end()) {
    std::vector<raft::ApplyItem> items;
    for (std::size_t n = next_size(); n > 0 && begin != entries.end(); --n, ++begin) {
      raft::ApplyItem item;
      item.entry = *begin;
      item.done = [&responses,
                   index = begin->id.index](absl::StatusOr<std::unique_ptr<raft::ApplyResult>> got) {
        const std::string response = Describe(static_cast<KvResult&>(**got));
        const auto [it, fresh] = responses.results.emplace(index, response);
        EXPECT_EQ(it->second, response)
            << "entry " << index << " was answered differently when applied again";
      };
      items.push_back(std::move(item));
    }
    const absl::Status status = member.machine().Apply(items);
    ASSERT_TRUE(status.ok()) << status;
    for (const raft::ApplyItem& item : items) {
      const raft::Index index = item.entry.id.index;
      const std::uint64_t digest = member.database().DigestAt(index).value();
      const auto [it, fresh] = responses.digests.emplace(index, digest);
      EXPECT_EQ(it->second, digest) << "entry " << index << " led to another state when applied again";
    }
  }
}

std::string StateOf(MemberUnderTest& member) {
  const auto hash = member.reader().HashKv(Revision{0});
  const auto all = member.Range(All());
  std::string alarms;
  for (const Alarm& alarm : member.database().alarms()->raised) alarms += TextOf(alarm);
  return fmt::format("hash {} at {} compacted {} keys {} {} leases {} alarms {} digest {}", hash->hash,
                     hash->hashed, hash->compacted, member.reader().sizes().keys,
                     all.body.SerializeAsString(), LeasesOf(member), alarms,
                     member.database().digest().value);
}

class Determinism : public testing::TestWithParam<std::uint64_t> {
 protected:
  std::vector<raft::Entry> entries_ = RandomRequests(GetParam()).Entries(400);

  // Each log raises the version. Half of them begin under an earlier release.
  Determinism() {
    raft::Entry& entry = entries_[GetParam() <= 3 ? 0 : 20 * GetParam()];
    entry.kind = raft::EntryKind::kCommand;
    entry.payload = RaiseTo();
  }

  std::pair<Responses, std::string> OneByOne() {
    MemoryStoreDirectory store_directory;
    MemberUnderTest member(store_directory, SmallOptions(), kFirstClusterVersion);
    Responses responses;
    ApplyAll(member, entries_, [] { return 1; }, responses);
    return {responses, StateOf(member)};
  }
};

// R107, with the three below.
TEST_P(Determinism, BatchBoundariesDoNotAffectResults) {
  const auto [responses, state] = OneByOne();
  Rng rng(GetParam());
  for (const int sizes : {7, 400, 0}) {
    MemoryStoreDirectory store_directory;
    MemberUnderTest member(store_directory, SmallOptions(), kFirstClusterVersion);
    Responses others;
    ApplyAll(member, entries_, [&] { return sizes != 0 ? sizes : rng.Between(1, 30); }, others);
    EXPECT_EQ(others, responses) << "batches of " << sizes;
    EXPECT_EQ(StateOf(member), state) << "batches of " << sizes;
  }
}

TEST_P(Determinism, SplitsAndWriteBehindDoNotAffectResults) {
  const auto [responses, state] = OneByOne();
  DatabaseOptions options = SmallOptions();
  options.batch_bytes = 1;            // Every change is a batch of its own.
  options.store.key_index_bytes = 1;  // The index is frozen after every commit.
  options.store.compaction_step = 3;
  options.store.reclaim_bytes = 0;
  MemoryStoreDirectory store_directory;
  MemberUnderTest member(store_directory, options, kFirstClusterVersion);
  Responses others;
  ApplyAll(member, entries_, [] { return 5; }, others);
  EXPECT_EQ(others, responses);
  EXPECT_EQ(StateOf(member), state);
}

TEST_P(Determinism, StateIsTheSameWithoutWaitingClients) {
  const auto [responses, state] = OneByOne();
  MemoryStoreDirectory store_directory;
  MemberUnderTest member(store_directory, SmallOptions(), kFirstClusterVersion);
  std::vector<raft::ApplyItem> items(entries_.size());
  for (std::size_t i = 0; i < items.size(); ++i) items[i].entry = entries_[i];
  ASSERT_TRUE(member.machine().Apply(items).ok());
  EXPECT_EQ(StateOf(member), state);
}

// The store may be flushed after any write and lose any later one. Splitting every change into a batch of its
// own puts such points in the middle of requests, too.
TEST_P(Determinism, AfterACrashAtAnyPointTheLogLeadsToTheSameStateAndResponses) {
  const auto [responses, state] = OneByOne();
  Rng rng(GetParam() + 1);
  DatabaseOptions options = SmallOptions();
  options.batch_bytes = 1;
  options.store.key_index_bytes = 1;
  options.store.compaction_step = 5;
  options.store.reclaim_bytes = 0;
  MemoryStoreDirectory store_directory;
  std::uint64_t last_writes = 0;
  int crashes = 0;
  Responses others;
  std::uint64_t durable = 0;
  std::uint64_t in_vain = 0;  // Lives in a row that made nothing durable: the next request needs more writes.
  for (;; ++crashes) {
    MemberUnderTest member(store_directory, options, kFirstClusterVersion);
    in_vain = std::exchange(durable, member.applied().value()) == member.applied().value() ? in_vain + 1 : 0;
    ASSERT_LT(in_vain, 1000U) << "never gets beyond entry " << durable;
    const std::uint64_t flush_write = store_directory.current().writes() + rng.Between(1, 9 + in_vain);
    store_directory.current().FlushAfterWrite(flush_write);
    const std::size_t stop =
        std::min<std::size_t>(member.applied().value() + rng.Between(1, 25), entries_.size());
    const std::vector<raft::Entry> some(entries_.begin(),
                                        entries_.begin() + static_cast<std::ptrdiff_t>(stop));
    ApplyAll(member, some, [&rng] { return rng.Between(1, 6); }, others);
    if (stop == entries_.size() && crashes > 60) {
      EXPECT_EQ(StateOf(member), state);
      break;
    }
    last_writes = store_directory.current().writes();
  }
  EXPECT_EQ(others, responses);
  EXPECT_GT(last_writes, 0U);
}

TEST_P(Determinism, RocksDbAndMemoryGiveTheSameThroughRestarts) {
  const auto [responses, state] = OneByOne();
  const TempDirectory temporary;
  const std::string& directory = temporary.path();
  Rng rng(GetParam() + 2);
  Responses others;
  DatabaseOptions options = SmallOptions();
  options.store.key_index_bytes = 1;
  options.store.ingest_bytes = GetParam() % 2 == 0 ? 0 : 200;  // Every table, or some.
  options.store.compaction_pause = std::chrono::milliseconds(0);
  options.store.reclaim_bytes = 0;
  for (std::size_t stop = 80;; stop += 80) {
    MemberUnderTest member(directory, options, kFirstClusterVersion);
    const std::size_t end = std::min(stop, entries_.size());
    const std::vector<raft::Entry> some(entries_.begin(),
                                        entries_.begin() + static_cast<std::ptrdiff_t>(end));
    ApplyAll(member, some, [&rng] { return rng.Between(1, 20); }, others);
    if (end == entries_.size()) {
      EXPECT_EQ(StateOf(member), state);
      break;
    }
    if (rng.Chance(1, 2)) {
      ASSERT_TRUE(member.database().Close().ok());
    }
  }
  EXPECT_EQ(others, responses);
}

INSTANTIATE_TEST_SUITE_P(Seeds, Determinism, testing::Range<std::uint64_t>(1, 3));
INSTANTIATE_TEST_SUITE_P(MoreSeeds, Determinism, testing::Range<std::uint64_t>(3, 7));

}  // namespace
}  // namespace cairn::kv::test

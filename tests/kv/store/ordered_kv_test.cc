// RocksDB and memory behind the ordered-KV port: the same operations give the same results.

#include <gtest/gtest.h>

#include <atomic>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "kv/model/errors.h"
#include "kv/store/rocksdb/rocks_kv.h"
#include "raft/base/rng.h"
#include "tests/kv/store/memory/memory_kv.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::kv {
namespace {

std::string RandomKey(Rng& rng) {
  std::string key;
  for (std::uint64_t n = rng.Below(4); n > 0; --n)
    key.push_back(
        "\0\x01"
        "az\xff"[rng.Below(5)]);
  return key;
}

std::string Dump(OrderedKv& kv, const KvSnapshot* snapshot) {
  std::string out;
  for (std::size_t family = 0; family < kFamilies; ++family) {
    const auto cursor = kv.NewCursor(static_cast<Family>(family), {}, snapshot);
    for (cursor->Seek(""); cursor->Valid(); cursor->Next()) {
      out += std::to_string(family) + ":" + std::string(cursor->key()) + "=" + std::string(cursor->value()) +
             ";";
    }
    EXPECT_TRUE(cursor->status().ok());
  }
  return out;
}

std::string Value(absl::StatusOr<std::unique_ptr<PinnedValue>> got) {
  EXPECT_TRUE(got.ok()) << got.status();
  return *got == nullptr ? "(none)" : std::string((*got)->bytes());
}

std::vector<std::string> Values(absl::StatusOr<std::vector<std::unique_ptr<PinnedValue>>> got) {
  EXPECT_TRUE(got.ok()) << got.status();
  std::vector<std::string> values;
  for (auto& value : *got) values.push_back(Value(std::move(value)));
  return values;
}

void WriteInBulk(OrderedKv& kv, const std::set<std::pair<std::string, Family>>& rows,
                 std::string_view value) {
  const std::unique_ptr<BulkWrite> bulk = kv.NewBulkWrite();
  for (const auto& [key, family] : rows) ASSERT_TRUE(bulk->Put(family, key, value).ok());
  ASSERT_TRUE(bulk->Finish().ok());
}

class OrderedKvModel : public testing::TestWithParam<std::uint64_t> {};

TEST_P(OrderedKvModel, RocksDbAndMemoryAgree) {
  const test::TempDirectory directory;
  const std::string& root = directory.path();
  StoreOptions options;
  options.memtable_bytes = 1 << 20;
  options.ingest_bytes = 20;
  auto rocks = *OpenRocksKv(root + "/db", options);
  auto memory = std::make_unique<MemoryKv>();
  Rng rng(GetParam());
  std::vector<std::pair<std::unique_ptr<KvSnapshot>, std::unique_ptr<KvSnapshot>>> snapshots;
  for (int step = 0; step < 400; ++step) {
    const auto family = static_cast<Family>(rng.Below(kFamilies));
    const std::uint64_t dice = rng.Below(10);
    if (dice < 5) {
      const auto a = rocks->NewBatch();
      const auto b = memory->NewBatch();
      for (std::uint64_t n = rng.Below(6); n > 0; --n) {
        const auto to = static_cast<Family>(rng.Below(kFamilies));
        const std::string key = RandomKey(rng);
        const std::uint64_t kind = rng.Below(7);
        for (WriteBatch* batch : {a.get(), b.get()}) {
          if (kind < 5) batch->Put(to, key, std::to_string(step));
          if (kind >= 5) batch->Delete(to, key);
        }
      }
      ASSERT_TRUE(rocks->Write(*a).ok());
      ASSERT_TRUE(memory->Write(*b).ok());
    } else if (dice == 5) {
      snapshots.emplace_back(rocks->NewSnapshot(), memory->NewSnapshot());
      if (snapshots.size() > 3) snapshots.erase(snapshots.begin());
    } else if (dice == 6 && rng.Chance(1, 4)) {
      ASSERT_TRUE(rocks->FlushAll().ok());
      ASSERT_TRUE(memory->FlushAll().ok());
      EXPECT_EQ(rocks->unflushed_bytes(), 0U);
    } else if (dice == 7 && rng.Chance(1, 2)) {
      std::set<std::pair<std::string, Family>> rows;
      for (std::uint64_t n = rng.Below(12); n > 0; --n) {
        rows.emplace(RandomKey(rng), rng.Chance(1, 2) ? family : Family::kIndex);
      }
      WriteInBulk(*rocks, rows, std::to_string(step));
      WriteInBulk(*memory, rows, std::to_string(step));
    } else {
      const std::string key = RandomKey(rng);
      EXPECT_EQ(Value(rocks->Get(family, key)), Value(memory->Get(family, key, nullptr)));
      std::set<std::string> several;  // More than RocksDB reads together, some of the times.
      for (std::uint64_t n = rng.Below(100); n > 0; --n) several.insert(RandomKey(rng));
      const KvSnapshot* const old = snapshots.empty() ? nullptr : snapshots.front().first.get();
      const KvSnapshot* const same = snapshots.empty() ? nullptr : snapshots.front().second.get();
      const std::vector<std::string> keys(several.begin(), several.end());
      const CacheUse cache = rng.Chance(1, 2) ? CacheUse::kFill : CacheUse::kBypass;
      EXPECT_EQ(Values(rocks->MultiGet(family, keys, old, cache)),
                Values(memory->MultiGet(family, keys, same, cache)));
      CursorBounds bounds{.lower = RandomKey(rng), .upper = std::nullopt};
      if (rng.Chance(1, 2)) bounds.upper = bounds.lower + RandomKey(rng);
      const auto a = rocks->NewCursor(family, bounds);
      const auto b = memory->NewCursor(family, bounds, nullptr);
      bool forward = rng.Chance(1, 2);
      for (Cursor* cursor : {a.get(), b.get()}) forward ? cursor->Seek(key) : cursor->SeekForPrev(key);
      for (int move = 0; move < 4; ++move) {
        ASSERT_EQ(a->Valid(), b->Valid()) << "seed " << GetParam() << " step " << step;
        if (!a->Valid()) break;
        EXPECT_EQ(a->key(), b->key());
        EXPECT_EQ(a->value(), b->value());
        forward = rng.Chance(1, 2);
        for (Cursor* cursor : {a.get(), b.get()}) forward ? cursor->Next() : cursor->Prev();
      }
    }
    if (step % 40 == 0) {
      EXPECT_EQ(Dump(*rocks, nullptr), Dump(*memory, nullptr));
      for (const auto& [a, b] : snapshots) EXPECT_EQ(Dump(*rocks, a.get()), Dump(*memory, b.get()));
    }
  }
  snapshots.clear();
  ASSERT_TRUE(rocks->FlushAll().ok());
  ASSERT_TRUE(memory->FlushAll().ok());
  const std::string flushed = Dump(*memory, nullptr);
  for (OrderedKv* kv : {rocks.get(), static_cast<OrderedKv*>(memory.get())}) {
    const auto batch = kv->NewBatch();
    batch->Put(Family::kMeta, "lost", "x");
    ASSERT_TRUE(kv->Write(*batch).ok());
  }
  rocks.reset();  // Closing is no flush.
  rocks = *OpenRocksKv(root + "/db", options);
  memory->Crash();
  EXPECT_EQ(Dump(*rocks, nullptr), flushed);
  EXPECT_EQ(Dump(*memory, nullptr), flushed);
  EXPECT_EQ(Dump(**MemoryKv::Load(memory->Serialize()), nullptr), flushed);
  ASSERT_TRUE(rocks->Checkpoint(root + "/copy").ok());
  EXPECT_EQ(Dump(**OpenRocksKvReadOnly(root + "/copy", options), nullptr), flushed);
  rocks.reset();
}

INSTANTIATE_TEST_SUITE_P(Seeds, OrderedKvModel, testing::Range<std::uint64_t>(1, 5));

// The quota uses this size, and an operator who compacts and defragments cannot end other clients' reads.
TEST(RocksKv, FilesThatOnlyAReaderHoldsDoNotCount) {
  const test::TempDirectory directory;
  const auto kv = *OpenRocksKv(directory.path() + "/db", StoreOptions());
  std::string value(1 << 20, '\0');
  Rng rng(1);
  for (char& byte : value) byte = static_cast<char>(rng.Below(256));
  auto batch = kv->NewBatch();
  batch->Put(Family::kRevisions, "a", "stays");
  batch->Put(Family::kRevisions, "k", value);
  ASSERT_TRUE(kv->Write(*batch).ok());
  ASSERT_TRUE(kv->FlushAll().ok());
  EXPECT_GT(kv->bytes_on_disk(), value.size());
  const auto reader = kv->NewCursor(Family::kRevisions, {});
  reader->Seek("k");
  ASSERT_TRUE(reader->Valid());

  batch = kv->NewBatch();
  batch->Delete(Family::kRevisions, "k");
  ASSERT_TRUE(kv->Write(*batch).ok());
  ASSERT_TRUE(kv->FlushAll().ok());
  std::atomic<bool> cancelled{false};
  ASSERT_TRUE(kv->CompactAll(cancelled).ok());
  EXPECT_LT(kv->bytes_on_disk(), value.size());
  EXPECT_EQ(reader->value(), value);
}

TEST(RocksKv, ASnapshotInMemoryDoesNotWaitForTheDisk) {
  const test::TempDirectory directory;
  auto kv = *OpenRocksKv(directory.path() + "/db", StoreOptions());
  const auto batch = kv->NewBatch();
  batch->Put(Family::kRevisions, "k", "v");
  ASSERT_TRUE(kv->Write(*batch).ok());
  EXPECT_EQ(Value(kv->Get(Family::kRevisions, "k", kv->NewSnapshotInMemory().get())), "v");
  ASSERT_TRUE(kv->FlushAll().ok());
  kv.reset();
  kv = *OpenRocksKv(directory.path() + "/db", StoreOptions());

  const auto in_memory = kv->NewSnapshotInMemory();
  const std::vector<std::string> keys = {"k"};
  EXPECT_EQ(kv->Get(Family::kRevisions, "k", in_memory.get()).status(), errors::WouldBlock());
  EXPECT_EQ(kv->MultiGet(Family::kRevisions, keys, in_memory.get()).status(), errors::WouldBlock());
  const auto cursor = kv->NewCursor(Family::kRevisions, {}, in_memory.get());
  cursor->Seek("");
  EXPECT_FALSE(cursor->Valid());
  EXPECT_EQ(cursor->status(), errors::WouldBlock());

  EXPECT_EQ(Value(kv->Get(Family::kRevisions, "k", kv->NewSnapshot().get())), "v");
  EXPECT_EQ(Value(kv->Get(Family::kRevisions, "k", in_memory.get())), "v");
}

TEST(RocksKv, MultiGetSkipsKeysAfterLargeValues) {
  const test::TempDirectory directory;
  const auto kv = *OpenRocksKv(directory.path() + "/db", StoreOptions());
  const auto batch = kv->NewBatch();
  const std::vector<std::string> keys = {"a", "b", "c", "d"};
  for (const std::string& key : keys) batch->Put(Family::kRevisions, key, std::string(200 << 10, 'v'));
  ASSERT_TRUE(kv->Write(*batch).ok());
  const auto values = *kv->MultiGet(Family::kRevisions, keys, nullptr);
  ASSERT_EQ(values.size(), keys.size());
  EXPECT_NE(values.front(), nullptr);
  EXPECT_EQ(values.back(), nullptr);
}

TEST(MemoryKv, LoadRejectsEveryDamagedLength) {
  MemoryKv kv;
  const auto batch = kv.NewBatch();
  batch->Put(Family::kMeta, "key", "value");
  ASSERT_TRUE(kv.Write(*batch).ok());
  ASSERT_TRUE(kv.FlushAll().ok());
  const std::string whole = kv.Serialize();
  for (std::size_t cut = 1; cut < whole.size(); ++cut)
    EXPECT_FALSE(MemoryKv::Load(whole.substr(0, cut)).ok()) << cut;
}

}  // namespace
}  // namespace cairn::kv

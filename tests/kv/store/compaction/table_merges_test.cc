#include "kv/store/compaction/table_merges.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

namespace cairn::kv {
namespace {

// An engine that has only a list of tables, which may therefore be of any size. A rewrite removes its tables.
class ListedTables final : public OrderedKv, public TableFiles {
 public:
  absl::StatusOr<std::vector<TableFile>> List(Family) override { return tables; }
  absl::StatusOr<std::vector<std::string>> Rewrite(Family, const std::vector<std::string>& names,
                                                   int) override {
    std::erase_if(tables, [&](const TableFile& table) { return std::ranges::count(names, table.name) > 0; });
    return std::vector<std::string>();
  }
  TableFiles& files() override { return *this; }
  absl::Status FlushAll() override { return absl::OkStatus(); }

  // A merge needs none of these.
  std::uint64_t BytesBetween(Family, std::string_view, std::string_view) override { return 0; }
  std::uint64_t last_write() const override { return 0; }
  bool HasSnapshotUpTo(std::uint64_t) const override { return false; }
  absl::Status Unlink(Family, const TableFile&) override { return Unsupported(); }
  void SetFilter(Family, Filter) override {}
  std::unique_ptr<WriteBatch> NewBatch() override { return nullptr; }
  absl::Status Write(WriteBatch&) override { return Unsupported(); }
  std::unique_ptr<BulkWrite> NewBulkWrite() override { return nullptr; }
  absl::StatusOr<std::unique_ptr<PinnedValue>> Get(Family, std::string_view, const KvSnapshot*) override {
    return Unsupported();
  }
  absl::StatusOr<std::vector<std::unique_ptr<PinnedValue>>> MultiGet(Family, std::span<const std::string>,
                                                                     const KvSnapshot*, CacheUse) override {
    return Unsupported();
  }
  std::unique_ptr<Cursor> NewCursor(Family, CursorBounds, const KvSnapshot*) override { return nullptr; }
  std::unique_ptr<KvSnapshot> NewSnapshot() override { return nullptr; }
  absl::Status Checkpoint(const std::string&) override { return Unsupported(); }
  absl::Status CompactAll(std::atomic<bool>&) override { return Unsupported(); }
  std::vector<std::string> Tables() const override { return {}; }
  absl::Status CheckTable(const std::string&) override { return Unsupported(); }
  std::uint64_t unflushed_bytes() const override { return 0; }
  std::uint64_t bytes_on_disk() const override { return 0; }

  std::vector<TableFile> tables;

 private:
  static absl::Status Unsupported() { return absl::UnimplementedError("it has only a list of tables"); }
};

// The write-behind waits for a rewrite, so a long one would stall the writes.
TEST(TableMerges, AMergeOfTheIndexAboveTheLimitIsLeftToTheEngine) {
  ListedTables engine;
  engine.tables = {
      {.name = "above-large", .first_key = "a", .last_key = "b", .level = kLastLevel - 1, .bytes = 1 << 20},
      {.name = "large", .first_key = "a", .last_key = "c", .level = kLastLevel, .bytes = 192 << 20},
      {.name = "above-smaller", .first_key = "m", .last_key = "n", .level = kLastLevel - 1, .bytes = 1 << 20},
      {.name = "smaller", .first_key = "m", .last_key = "p", .level = kLastLevel, .bytes = 191 << 20}};
  Descent descent(engine, Family::kIndex);
  for (int steps = 0; descent.Step().value() != compaction::Outcome::kEnded; ++steps) ASSERT_LT(steps, 100);
  std::vector<std::string> left;
  for (const TableFile& table : engine.tables) left.push_back(table.name);
  EXPECT_EQ(left, (std::vector<std::string>{"above-large", "large"}));
}

}  // namespace
}  // namespace cairn::kv

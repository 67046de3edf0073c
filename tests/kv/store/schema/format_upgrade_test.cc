#include "kv/store/schema/format_upgrade.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>

#include "kv/store/generation.h"
#include "kv/store/schema/schema.h"
#include "tests/kv/store/memory/memory_kv.h"
#include "tests/kv/store/older_format.h"

namespace cairn::kv::test {
namespace {

std::unique_ptr<MemoryKv> StoreWithHistory(std::int64_t format = schema::kFormat) {
  auto kv = std::make_unique<MemoryKv>();
  const std::unique_ptr<WriteBatch> batch = kv->NewBatch();
  batch->Put(Family::kMeta, schema::kFormatRow, schema::EncodeRevision(Revision{format}));
  for (const std::string& key : {std::string("a"), std::string("a\0\x01", 3), std::string("b")}) {
    // With this sub revision the row of an older version ends like that of a newest one.
    VersionInfo info{.id = {.main = Revision{2}, .sub = 0xfffe}};
    for (; info.id.main < Revision{300}; info.id.main = Next(info.id.main)) {
      batch->Put(Family::kVersions, schema::HistoryKey(key, info.id), schema::EncodeVersion(info));
    }
    batch->Put(Family::kIndex, schema::LatestKey(key), schema::EncodeVersion(info));
  }
  EXPECT_TRUE(kv->Write(*batch).ok());
  EXPECT_TRUE(kv->FlushAll().ok());
  return kv;
}

TEST(FormatUpgrade, CompletesAfterACrashAtAnyPoint) {
  std::uint64_t writes = 1;
  for (std::uint64_t kept = 1; kept <= writes; ++kept) {
    SCOPED_TRACE(fmt::format("flushed after write {}", kept));
    const std::unique_ptr<MemoryKv> kv = StoreWithHistory();
    ASSERT_TRUE(RewriteInFormatTwo(*kv).ok());
    const std::uint64_t before = kv->writes();
    kv->FlushAfterWrite(before + kept);
    ASSERT_TRUE(UpgradeFormat(*kv).ok());
    writes = kv->writes() - before;
    kv->Crash();
    EXPECT_EQ(schema::ReadMeta(*kv, schema::kFormatRow, schema::DecodeRevision, Revision{0}).value(),
              Revision{schema::kFormat})
        << "an older program would not find the versions that have moved";

    ASSERT_TRUE(UpgradeFormat(*kv).ok());
    ASSERT_TRUE(kv->FlushAll().ok());
    EXPECT_TRUE(kv->Serialize() == StoreWithHistory()->Serialize());
  }
  EXPECT_GE(writes, 3U);
}

TEST(FormatUpgrade, OfAStoreWithoutAJournalOfResponsesIsOneWrite) {
  const std::unique_ptr<MemoryKv> kv = StoreWithHistory(3);
  const std::uint64_t before = kv->writes();
  ASSERT_TRUE(UpgradeFormat(*kv).ok());
  EXPECT_EQ(kv->writes(), before + 1);
  ASSERT_TRUE(kv->FlushAll().ok());
  EXPECT_TRUE(kv->Serialize() == StoreWithHistory()->Serialize());
}

TEST(FormatUpgrade, WritesNothingToACurrentStore) {
  const std::unique_ptr<MemoryKv> kv = StoreWithHistory();
  EXPECT_TRUE(UpgradeFormat(*kv).ok());
  EXPECT_EQ(kv->unflushed_bytes(), 0U);
}

TEST(FormatUpgrade, RejectsANewerStoreAndLeavesItAlone) {
  const std::unique_ptr<MemoryKv> kv = StoreWithHistory(schema::kNewestFormat + 1);
  EXPECT_TRUE(absl::IsFailedPrecondition(UpgradeFormat(*kv)));
  EXPECT_EQ(kv->unflushed_bytes(), 0U);
}

}  // namespace
}  // namespace cairn::kv::test

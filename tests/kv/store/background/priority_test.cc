#include "kv/store/background/priority.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>

#include "kv/store/rocksdb/compaction_pauses.h"
#include "kv/store/rocksdb/open_db.h"
#include "kv/store/rocksdb/rocks_kv.h"
#include "tests/eventually.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::kv::test {
namespace {

void ReportQueuedWrite() {
  ReportAppliedWrite(std::chrono::hours(1));
  ReportAppliedWrite({});
}

void ReportQueuedWrites(const std::stop_token& stop) {
  for (; !stop.stop_requested(); std::this_thread::sleep_for(std::chrono::milliseconds(1)))
    ReportQueuedWrite();
}

// How often `work` asks whether it is urgent while writes queue: once for each step of a pause. It is tried
// again, because a report can expire on a busy machine.
int UrgencyChecks(absl::FunctionRef<void()> work, bool urgent, bool may_pause = true) {
  const std::jthread applier(ReportQueuedWrites);
  int most = 0;
  for (int attempt = 0; attempt < 20 && most < 2; ++attempt) {
    int checks = 0;
    BackgroundThread thread([&] {
      ++checks;
      return urgent;
    });
    ReportQueuedWrite();
    BackgroundThread::Run(work, may_pause);
    most = std::max(most, checks);
  }
  return most;
}

TEST(BackgroundPause, EndsThoughWritesKeepQueueing) {
  const int steps = UrgencyChecks(BackgroundThread::MaybePause, /*urgent=*/false);
  EXPECT_GE(steps, 2);
  EXPECT_LE(steps, 10);
}

TEST(BackgroundPause, DoesNotDelayUrgentWork) {
  EXPECT_EQ(UrgencyChecks(BackgroundThread::MaybePause, /*urgent=*/true), 1);
  EXPECT_EQ(UrgencyChecks(BackgroundThread::MaybePause, /*urgent=*/false, /*may_pause=*/false), 0);
}

TEST(BackgroundPause, InterruptsACompactionButNoOtherRead) {
  const TempDirectory directory;
  const std::unique_ptr<OrderedKv> kv = OpenRocksKv(directory.path(), {}).value();
  const std::unique_ptr<WriteBatch> batch = kv->NewBatch();
  batch->Put(Family::kVersions, "row", "v");
  ASSERT_TRUE(kv->Write(*batch).ok());
  std::atomic<bool> cancelled = false;
  ASSERT_TRUE(kv->CompactAll(cancelled).ok());
  const auto rewrite = [&] {
    const auto purge = kv->NewVersionsPurge();
    ASSERT_TRUE(purge->Begin([](std::string_view) { return false; }).ok());
    ASSERT_TRUE(purge->RewriteNextTable().value());
  };
  EXPECT_GE(UrgencyChecks(rewrite, /*urgent=*/false), 2);
  const auto read = [&] { EXPECT_NE(kv->Get(Family::kVersions, "row").value(), nullptr); };
  EXPECT_EQ(UrgencyChecks(read, /*urgent=*/false), 0);
}

TEST(BackgroundPause, InterruptsAnAutomaticCompaction) {
  const TempDirectory directory;
  std::atomic<bool> asked = false;
  rocksdb::Options options;
  options.create_if_missing = true;
  options.listeners = {MakeCompactionPauses([&] { return asked.exchange(true); })};
  OpenedDb opened = nullptr;
  ASSERT_TRUE(rocksdb::DB::Open(options, directory.path(), &opened).ok());
  const std::unique_ptr<rocksdb::DB> db = TakeDb(opened);
  const std::jthread applier(ReportQueuedWrites);
  EXPECT_TRUE(Eventually([&] { return db->Put({}, "key", "value").ok() && db->Flush({}).ok() && asked; }));
}

}  // namespace
}  // namespace cairn::kv::test

#include "kv/store/rocksdb/atomic_flush.h"

#include <gtest/gtest.h>
#include <rocksdb/db.h>

#include <atomic>
#include <memory>
#include <thread>

#include "kv/store/rocksdb/open_db.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::kv::test {
namespace {

// That the gate closes is shown in rocks_kv_test.cc. These hang if it stays closed.

void PassOnAnotherThread(FlushGate& gate) {
  std::thread([&gate] {
    const auto flush = gate.AdmitFlush();
    const auto write = gate.AdmitWrite();
  }).join();
}

// Holds every flush up until it has got through the gate.
struct GateProbe final : rocksdb::EventListener {
  void OnFlushBegin(rocksdb::DB* /*db*/, const rocksdb::FlushJobInfo& /*info*/) override {
    ASSERT_TRUE(is_published);
    PassOnAnotherThread(*gate);
    ++passed;
  }
  const std::shared_ptr<FlushGate> gate = std::make_shared<FlushGate>();
  std::atomic<int> passed = 0;
  // The thread sanitizer does not see how RocksDB hands the probe to a thread that an earlier test has
  // started.
  std::atomic<bool> is_published = false;
};

TEST(FlushGate, IsOpenAgainBeforeRocksDbWritesAFile) {
  const TempDirectory directory;
  const auto passer = std::make_shared<GateProbe>();
  passer->is_published = true;
  rocksdb::Options options;
  options.create_if_missing = true;
  options.atomic_flush = true;
  options.listeners = {passer->gate, passer};
  OpenedDb opened = nullptr;
  ASSERT_TRUE(rocksdb::DB::Open(options, directory.path(), &opened).ok());
  const std::unique_ptr<rocksdb::DB> db = TakeDb(opened);
  const auto fill = [&db] { return db->Put({}, "k", "v"); };
  EXPECT_TRUE(passer->gate->Guard(fill, [&db] { return db->CompactRange({}, nullptr, nullptr); }).ok());
  EXPECT_EQ(passer->passed, 1);
}

TEST(FlushGate, IsOpenAgainAfterAnError) {
  FlushGate gate;
  const auto succeed = [] { return rocksdb::Status::OK(); };
  const auto fail = [] { return rocksdb::Status::NoSpace(); };
  EXPECT_TRUE(gate.Guard(fail, succeed).IsNoSpace());
  PassOnAnotherThread(gate);
  EXPECT_TRUE(gate.Guard(succeed, fail).IsNoSpace());
  PassOnAnotherThread(gate);
}

}  // namespace
}  // namespace cairn::kv::test

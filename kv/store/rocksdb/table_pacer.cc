#include "kv/store/rocksdb/table_pacer.h"

#include <algorithm>
#include <ctime>
#include <thread>
#include <utility>

namespace cairn::kv {
namespace {

constexpr std::chrono::microseconds kTableSlice{500};
constexpr std::size_t kBytesBetweenClockReadings = 32 << 10;  // Each is a system call.
constexpr std::size_t kRowOverheadBytes = 128;

std::chrono::nanoseconds CpuTimeOfThisThread() {
  timespec time{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

}  // namespace

class TablePacer::Table final : public rocksdb::TablePropertiesCollector {
 public:
  Table(const TablePacer& pacer, double arose_at) : pacer_(pacer), arose_at_(arose_at) {}

  rocksdb::Status AddUserKey(const rocksdb::Slice& key, const rocksdb::Slice& value,
                             rocksdb::EntryType /*type*/, rocksdb::SequenceNumber /*sequence*/,
                             std::uint64_t /*file_size*/) override {
    bytes_ += key.size() + value.size() + kRowOverheadBytes;
    if (bytes_ >= kBytesBetweenClockReadings) MaybePause();
    return rocksdb::Status::OK();
  }
  rocksdb::Status Finish(rocksdb::UserCollectedProperties* /*properties*/) override {
    return rocksdb::Status::OK();
  }
  [[nodiscard]] rocksdb::UserCollectedProperties GetReadableProperties() const override { return {}; }
  [[nodiscard]] const char* Name() const override { return pacer_.Name(); }

 private:
  void MaybePause() {
    bytes_ = 0;
    const std::chrono::nanoseconds used = CpuTimeOfThisThread() - slice_began_;
    if (used < kTableSlice) return;
    slice_began_ += used;
    const double written = pacer_.written_.load(std::memory_order_relaxed);
    if (std::exchange(last_written_, written) == written) return;
    // The thread may have done other work since the last row, such as building another table.
    const std::chrono::nanoseconds slice = std::min<std::chrono::nanoseconds>(used, 2 * kTableSlice);
    const auto pause = std::chrono::duration_cast<std::chrono::nanoseconds>(
        slice * PauseFactor(written - arose_at_, pacer_.backlog_->share()));
    if (pause.count() > 0) pacer_.sleep_(pause);
  }

  const TablePacer& pacer_;
  const double arose_at_;
  double last_written_ = pacer_.written_.load(std::memory_order_relaxed);
  std::chrono::nanoseconds slice_began_ = CpuTimeOfThisThread();
  std::size_t bytes_ = 0;
};

void TablePacer::SleepFor(std::chrono::nanoseconds time) { std::this_thread::sleep_for(time); }

TablePacer::TablePacer(std::shared_ptr<const CompactionBacklog> backlog, Sleep sleep)
    : backlog_(std::move(backlog)), sleep_(std::move(sleep)) {}

double TablePacer::PauseFactor(double behind, double backlog) {
  constexpr double kLongest = 3;
  constexpr double kUsualBacklog = 0.2;  // At which RocksDB starts a merge.
  const double urgency = std::max(2 * behind, backlog / kUsualBacklog - 1);
  return kLongest * (1 - std::clamp(urgency, 0.0, 1.0));
}

void TablePacer::OnMemTableSealed(const rocksdb::MemTableInfo& /*info*/) {
  sealed_at_.store(written_.load(std::memory_order_relaxed), std::memory_order_relaxed);
}

// A flush that starts late must not begin with the longest pauses, so its work arose with its request.
rocksdb::TablePropertiesCollector* TablePacer::CreateTablePropertiesCollector(Context context) {
  const bool is_flush = context.level_at_creation == 0;
  return new Table(*this, (is_flush ? sealed_at_ : written_).load(std::memory_order_relaxed));
}

}  // namespace cairn::kv

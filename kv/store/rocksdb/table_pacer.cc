#include "kv/store/rocksdb/table_pacer.h"

#include <algorithm>
#include <ctime>
#include <thread>
#include <utility>

namespace cairn::kv {
namespace {

constexpr std::chrono::microseconds kTableSlice{500};
constexpr std::size_t kBytesBetweenClockReadings = 32 << 10;  // Each is a system call.
constexpr std::size_t kWorkOfARow = 128;                      // In bytes that take as long.

std::chrono::nanoseconds CpuTimeOfThisThread() {
  timespec time{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

}  // namespace

class TablePacer::Table final : public rocksdb::TablePropertiesCollector {
 public:
  // `arose_at` is null for a merge, whose work counts as new with each table.
  Table(const TablePacer& pacer, const std::atomic<double>* arose_at)
      : pacer_(pacer), arose_at_(arose_at != nullptr ? *arose_at : created_at_) {}

  rocksdb::Status AddUserKey(const rocksdb::Slice& key, const rocksdb::Slice& value,
                             rocksdb::EntryType /*type*/, rocksdb::SequenceNumber /*sequence*/,
                             std::uint64_t /*file_size*/) override {
    bytes_ += key.size() + value.size() + kWorkOfARow;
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
  const std::atomic<double> created_at_ = pacer_.written_.load(std::memory_order_relaxed);
  const std::atomic<double>& arose_at_;
  double last_written_ = created_at_;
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

// A request that finds a flush running makes both late. Small column families fill their memtables long
// before `written_` would show that.
void TablePacer::OnMemTableSealed(const rocksdb::MemTableInfo& /*info*/) {
  flush_at_ = written_ - (flushing_ ? 1 : 0);
}

rocksdb::TablePropertiesCollector* TablePacer::CreateTablePropertiesCollector(Context context) {
  if (context.level_at_creation > 0) return new Table(*this, nullptr);
  return new Table(*this, context.level_at_creation == 0 ? &flush_at_ : &bulk_write_at_);
}

}  // namespace cairn::kv

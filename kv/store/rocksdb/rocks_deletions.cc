#include "kv/store/rocksdb/rocks_deletions.h"

#include <cstdint>
#include <utility>

namespace cairn::kv {
namespace {

class CutBehind final : public rocksdb::SstPartitioner {
 public:
  explicit CutBehind(std::string key) : key_(std::move(key)) {}

  [[nodiscard]] const char* Name() const override { return "CutBehind"; }
  rocksdb::PartitionerResult ShouldPartition(const rocksdb::PartitionerRequest& request) override {
    return Separates(*request.prev_user_key, *request.current_user_key) ? rocksdb::kRequired
                                                                        : rocksdb::kNotRequired;
  }
  bool CanDoTrivialMove(const rocksdb::Slice& first, const rocksdb::Slice& last) override {
    return !Separates(first, last);
  }

 private:
  [[nodiscard]] bool Separates(const rocksdb::Slice& lower, const rocksdb::Slice& upper) const {
    return lower.compare(key_) <= 0 && upper.compare(key_) > 0;
  }

  const std::string key_;
};

class RangeDeletionMark final : public rocksdb::TablePropertiesCollector {
 public:
  [[nodiscard]] const char* Name() const override { return "RangeDeletionMark"; }
  rocksdb::Status AddUserKey(const rocksdb::Slice& /*key*/, const rocksdb::Slice& /*value*/,
                             rocksdb::EntryType type, rocksdb::SequenceNumber /*sequence*/,
                             std::uint64_t /*file_size*/) override {
    if (type == rocksdb::kEntryRangeDeletion) seen_ = true;
    return rocksdb::Status::OK();
  }
  [[nodiscard]] bool NeedCompact() const override { return seen_; }

  rocksdb::Status Finish(rocksdb::UserCollectedProperties* /*stored*/) override {
    return rocksdb::Status::OK();
  }
  [[nodiscard]] rocksdb::UserCollectedProperties GetReadableProperties() const override { return {}; }

 private:
  bool seen_ = false;
};

class RangeDeletionMarker final : public rocksdb::TablePropertiesCollectorFactory {
 public:
  [[nodiscard]] const char* Name() const override { return "RangeDeletionMarker"; }
  rocksdb::TablePropertiesCollector* CreateTablePropertiesCollector(Context /*context*/) override {
    return std::make_unique<RangeDeletionMark>().release();
  }
};

}  // namespace

void DeletionFront::MoveTo(std::string_view key) {
  absl::MutexLock lock(&mu_);
  if (key > front_) front_ = key;
}

std::unique_ptr<rocksdb::SstPartitioner> DeletionFront::CreatePartitioner(
    const rocksdb::SstPartitioner::Context& /*context*/) const {
  absl::MutexLock lock(&mu_);
  return std::make_unique<CutBehind>(front_);
}

std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> MakeRangeDeletionMarker() {
  return std::make_shared<RangeDeletionMarker>();
}

}  // namespace cairn::kv

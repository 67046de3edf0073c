#pragma once

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "kv/feature/recovery/backup/backup_reader.h"
#include "kv/feature/recovery/backup/backup_source.h"
#include "kv/store/directory/store_directory.h"
#include "kv/store/schema/schema.h"
#include "raft/base/status.h"
#include "tests/kv/store/memory/memory_kv.h"

namespace cairn::kv::test {

class BytesInput final : public recovery::BackupBytesInput {
 public:
  explicit BytesInput(std::string bytes) : bytes_(std::move(bytes)) {}
  [[nodiscard]] const std::string& name() const override { return name_; }
  [[nodiscard]] std::uint64_t size() const override { return bytes_.size(); }
  absl::Status Read(std::uint64_t offset, std::size_t length, std::string& out) override {
    out = offset < bytes_.size() ? bytes_.substr(offset, length) : "";
    return absl::OkStatus();
  }

 private:
  const std::string name_ = "backup.db";
  const std::string bytes_;
};

inline absl::StatusOr<std::unique_ptr<recovery::BackupReader>> Read(
    std::string bytes, recovery::BackupDigest digest = recovery::BackupDigest::kRequired) {
  return recovery::BackupReader::Open(std::make_unique<BytesInput>(std::move(bytes)), digest);
}

// Returns the complete backup, as a client receives it.
inline std::string Make(std::unique_ptr<StoreImage> image) {
  const auto source = recovery::BackupSource::Open(
      std::move(image), {.program = "1.2.3", .cluster_id = 0xc1, .member_id = 0xa1});
  EXPECT_TRUE(source.ok()) << source.status();
  std::string bytes;
  while (true) {
    const absl::StatusOr<std::string> piece = (*source)->Next();
    EXPECT_TRUE(piece.ok()) << piece.status();
    if (!piece.ok() || piece->empty()) break;
    bytes += *piece;
  }
  EXPECT_EQ(bytes.size(), (*source)->bytes());
  return bytes + (*source)->Digest();
}

// An image of a store at revision 7, with file contents chosen by the test.
class FakeImage final : public StoreImage {
 public:
  using Content = std::vector<std::pair<std::string, std::string>>;

  explicit FakeImage(Content files) : content_(std::move(files)) {
    for (const auto& [name, bytes] : content_) files_.push_back({.name = name, .size = bytes.size()});
  }
  [[nodiscard]] const std::vector<FileInfo>& files() const override { return files_; }
  [[nodiscard]] const std::string& origin() const override { return origin_; }
  absl::Status Read(std::size_t file, std::uint64_t offset, std::size_t length, std::string& out) override {
    out = content_.at(file).second.substr(offset, length);
    return absl::OkStatus();
  }
  absl::StatusOr<std::shared_ptr<OrderedKv>> Open() override {
    auto kv = std::make_shared<MemoryKv>();
    const auto batch = kv->NewBatch();
    batch->Put(Family::kMeta, schema::kStateRow,
               schema::EncodeState({.applied = {.term = raft::Term{3}, .index = raft::Index{17}},
                                    .time = ClusterTime{1000},
                                    .revision = Revision{7},
                                    .live_keys = 4}));
    batch->Put(Family::kMeta, schema::kMembersRow, schema::EncodeMembers({}));
    batch->Put(Family::kMeta, schema::kCompactedRow, schema::EncodeRevision(Revision{5}));
    CAIRN_RETURN_IF_ERROR(kv->Write(*batch));
    return kv;
  }

 private:
  const Content content_;
  const std::string origin_ = "somewhere";
  std::vector<FileInfo> files_;
};

}  // namespace cairn::kv::test

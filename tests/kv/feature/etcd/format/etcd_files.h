#pragma once

#include <absl/status/statusor.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "kv/feature/etcd/format/bolt.h"
#include "kv/feature/etcd/format/etcd_snapshot.h"
#include "kv/feature/recovery/backup/backup_reader.h"
#include "kv/model/wire.h"
#include "kv/store/crc32c.h"
#include "raft/base/assert.h"
#include "raft/base/byte_order.h"
#include "raft/base/status.h"

namespace cairn::kv::test {

// etcd's files in memory, for tests and fuzzers.

class MemoryFile final : public recovery::BackupBytesInput {
 public:
  explicit MemoryFile(std::string_view bytes) : bytes_(bytes) {}
  [[nodiscard]] const std::string& name() const override { return name_; }
  [[nodiscard]] std::uint64_t size() const override { return bytes_.size(); }
  absl::Status Read(std::uint64_t offset, std::size_t length, std::string& out) override {
    CAIRN_ASSERT(length <= bytes_.size() + 64, "a read of {} bytes from a file of {}", length, bytes_.size());
    out = offset < bytes_.size() ? bytes_.substr(offset, length) : "";
    return absl::OkStatus();
  }

 private:
  const std::string name_ = "etcd.db";
  const std::string bytes_;
};

using BoltContents = std::map<std::string, std::map<std::string, std::string>>;

// Small pages make deep trees of few rows.
inline constexpr std::size_t kTestPageBytes = 128;

inline etcd::bolt::BucketWriter WriterInto(std::string& file) {
  return etcd::bolt::BucketWriter(
      [&file](std::uint64_t offset, std::string_view bytes) {
        const std::size_t end = offset + bytes.size();
        file.resize(std::max(file.size(), end + recovery::BackupPadding(end)));
        file.replace(offset, bytes.size(), bytes);
        return absl::OkStatus();
      },
      kTestPageBytes);
}

inline std::string WriteBolt(const BoltContents& contents) {
  std::string file;
  etcd::bolt::BucketWriter writer = WriterInto(file);
  absl::Status status;
  for (const auto& [name, rows] : contents) {
    for (const auto& [key, value] : rows) status.Update(writer.Put(key, value));
    status.Update(writer.EndBucket(name));
  }
  status.Update(writer.Finish());
  CAIRN_ASSERT(status.ok(), "{}", MessageOf(status));
  return file;
}

inline absl::StatusOr<BoltContents> ReadBolt(std::string_view bytes) {
  MemoryFile file(bytes);
  CAIRN_ASSIGN_OR_RETURN(etcd::bolt::BucketReader reader, etcd::bolt::BucketReader::Open(file));
  BoltContents contents;
  for (const auto& [name, header] : reader.buckets()) {
    auto& rows = contents[name];
    CAIRN_RETURN_IF_ERROR(reader.Scan(name, [&rows](std::string_view key, std::string_view value) {
      rows.emplace(key, value);
      return absl::OkStatus();
    }));
  }
  return contents;
}

// Key k is put at the revisions from 2 to `last`, with lease 7.
inline BoltContents EtcdContents(std::int64_t last) {
  const etcd::Row lease = etcd::EncodeLease({.id = LeaseId{7}, .ttl_seconds = 60, .remaining_seconds = 20});
  BoltContents contents = {{"key", {}}, {"meta", {}}};
  contents["lease"][lease.key] = lease.value;
  for (Revision revision{2}; revision.value() <= last; revision = Next(revision)) {
    const etcd::Row row = etcd::EncodeChange({.id = {.main = revision},
                                              .kv = {.key = "k",
                                                     .value = "value",
                                                     .create = Revision{2},
                                                     .mod = revision,
                                                     .version = revision.value() - 1,
                                                     .lease = LeaseId{7}}});
    contents["key"][row.key] = row.value;
  }
  return contents;
}

inline absl::StatusOr<etcd::Snapshot> OpenEtcd(std::string_view bytes) {
  return etcd::Snapshot::Open(std::make_unique<MemoryFile>(bytes), recovery::BackupDigest::kOptional,
                              IgnoreProgress);
}

class WalBuilder {
 public:
  WalBuilder() { Record(4, ""); }

  WalBuilder& Record(int type, std::string_view data) {
    crc_ = ExtendCrc32c(crc_, data);
    std::string record;
    wire::AppendInt(record, 1, type);
    wire::AppendInt(record, 2, crc_);
    wire::AppendBytes(record, 3, data);
    const std::size_t padding = (8 - record.size() % 8) % 8;
    bytes_ += LittleEndian(record.size(), 7) + LittleEndian(padding > 0 ? 0x80 | padding : 0, 1) + record +
              std::string(padding, '\0');
    return *this;
  }

  // A request of `kind` whose first two fields are `argument`.
  static std::string EncodeEntry(int index, std::uint32_t kind, int argument) {
    std::string body;
    wire::AppendInt(body, 1, argument);
    wire::AppendInt(body, 2, argument);
    std::string request;
    wire::AppendBytes(request, kind, body);
    std::string entry;
    wire::AppendInt(entry, 3, index);
    wire::AppendBytes(entry, 4, request);
    return entry;
  }
  WalBuilder& Entry(int index, std::uint32_t kind, int argument = 1) {
    return Record(2, EncodeEntry(index, kind, argument));
  }

  [[nodiscard]] const std::string& bytes() const { return bytes_; }

 private:
  std::string bytes_;
  std::uint32_t crc_ = 0;
};

}  // namespace cairn::kv::test

#include "kv/feature/etcd/format/etcd_snapshot.h"

#include <absl/strings/escaping.h>
#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "kv/store/crc32c.h"
#include "raft/base/byte_order.h"
#include "raft/base/status.h"

namespace cairn::kv::etcd {
namespace {

std::string Printable(std::string_view bytes) { return absl::CHexEscape(std::string(bytes.substr(0, 64))); }

}  // namespace

absl::StatusOr<std::string> DigestOfFile(recovery::BackupBytesInput& input, std::uint64_t bytes,
                                         const Progress& progress) {
  constexpr std::uint64_t kStep = 1 << 20;
  recovery::Sha256 digest;
  std::string piece;
  for (std::uint64_t offset = 0; offset < bytes; offset += kStep) {
    CAIRN_RETURN_IF_ERROR(progress("computing the SHA-256", offset, bytes));
    CAIRN_RETURN_IF_ERROR(input.Read(offset, std::min(kStep, bytes - offset), piece));
    digest.Add(piece);
  }
  return digest.Finish();
}

absl::StatusOr<Snapshot> Snapshot::Open(std::unique_ptr<recovery::BackupBytesInput> input,
                                        recovery::BackupDigest digest, Progress progress) {
  CAIRN_ASSIGN_OR_RETURN(bolt::BucketReader file, bolt::BucketReader::Open(*input));
  if (!file.buckets().contains(kKeyBucket) || !file.buckets().contains(kMetaBucket)) {
    return absl::InvalidArgumentError(
        fmt::format("{} is a bbolt file without etcd's key and meta buckets", input->name()));
  }
  Snapshot snapshot(std::move(input), std::move(file), std::move(progress));
  CAIRN_RETURN_IF_ERROR(snapshot.CheckDigest(digest));
  CAIRN_RETURN_IF_ERROR(snapshot.file_.Scan(kMetaBucket, [&](std::string_view key, std::string_view value) {
    return snapshot.ReadMetaRow(key, value);
  }));
  std::string head;
  CAIRN_RETURN_IF_ERROR(snapshot.input_->Read(0, kLabelEnd, head));
  snapshot.label_ = BackupLabelOf(head);
  return snapshot;
}

absl::Status Snapshot::CheckDigest(recovery::BackupDigest digest) {
  if (!has_digest()) {
    if (input_->size() % recovery::kBackupPageBytes != 0) {
      return Corruption(input_->name(), file_.bytes(), "the end of the file is truncated or has extra bytes");
    }
    if (digest == recovery::BackupDigest::kOptional) return absl::OkStatus();
    return absl::FailedPreconditionError(
        fmt::format("{} has no SHA-256 at its end. A copy of member/snap/db may lack the latest writes: use "
                    "`etcdctl snapshot save`, or accept that with --skip-hash-check",
                    input_->name()));
  }
  const std::uint64_t end = input_->size() - recovery::Sha256::kBytes;
  CAIRN_ASSIGN_OR_RETURN(const std::string computed, DigestOfFile(*input_, end, progress_));
  std::string recorded;
  CAIRN_RETURN_IF_ERROR(input_->Read(end, recovery::Sha256::kBytes, recorded));
  return computed == recorded ? absl::OkStatus()
                              : Corruption(input_->name(), end, "the SHA-256 does not match the contents");
}

absl::Status Snapshot::ReadMetaRow(std::string_view key, std::string_view value) {
  if (key == kStorageVersionRow) storage_version_ = value;
  if (key == kFinishedCompactionRow || key == kScheduledCompactionRow) {
    const std::optional<RevisionId> id = DecodeRevision(value);
    if (!id) return InvalidRow(kMetaBucket, key);
    compacted_ = std::max(compacted_, id->main);
  } else if (key == kConsistentIndexRow) {
    if (value.size() != 8) return InvalidRow(kMetaBucket, key);
    consistent_index_ = FromBigEndian(value);
  } else if (key == kStorageVersionRow && !value.empty() && !value.starts_with("3.5.") &&
             !value.starts_with("3.6.") && !value.starts_with("3.7.")) {
    return absl::FailedPreconditionError(
        fmt::format("{} has etcd's storage version {}; versions up to 3.7 are supported", input_->name(),
                    Printable(value)));
  }
  return absl::OkStatus();
}

absl::StatusOr<Revision> Snapshot::ScanChanges(absl::FunctionRef<absl::Status(const EtcdChange&)> visit,
                                               std::string_view step) {
  RevisionId last{};
  Revision current = std::max(kFirstRevision, compacted_);
  const auto visit_row = [&](std::string_view key, std::string_view value) {
    const std::optional<EtcdChange> change = DecodeChange(key, value);
    if (!change || change->id <= last) return InvalidRow(kKeyBucket, key);
    // With a matching SHA-256, etcd itself served the gap.
    if (change->id.main > Next(current) && !has_digest()) {
      return absl::DataLossError(
          fmt::format("{} lacks revision {}, which is not compacted", input_->name(), Next(current).value()));
    }
    last = change->id;
    current = std::max(current, last.main);
    CAIRN_RETURN_IF_ERROR(progress_(step, file_.scanned_bytes(), file_.bytes()));
    return change->kv.key.empty() ? absl::OkStatus() : visit(*change);
  };
  CAIRN_RETURN_IF_ERROR(file_.Scan(kKeyBucket, visit_row));
  return current;
}

absl::Status Snapshot::ScanLeases(absl::FunctionRef<absl::Status(const LeaseRow&)> visit) {
  return file_.Scan(kLeaseBucket, [&](std::string_view key, std::string_view value) {
    const std::optional<LeaseRow> lease = DecodeLease(key, value);
    return lease ? visit(*lease) : InvalidRow(kLeaseBucket, key);
  });
}

absl::StatusOr<Snapshot::Summary> Snapshot::Summarize() {
  Summary summary{.bytes = file_.bytes()};
  CAIRN_ASSIGN_OR_RETURN(summary.revision, ScanChanges([](const EtcdChange&) { return absl::OkStatus(); }));
  CAIRN_RETURN_IF_ERROR(ScanLeases([](const LeaseRow&) { return absl::OkStatus(); }));
  for (const auto& [name, header] : file_.buckets()) {
    summary.hash = ExtendCrc32c(summary.hash, name);
    CAIRN_RETURN_IF_ERROR(file_.Scan(name, [&](std::string_view key, std::string_view value) {
      summary.hash = ExtendCrc32c(ExtendCrc32c(summary.hash, key), value);
      ++summary.rows;
      return progress_("hashing rows", file_.scanned_bytes(), file_.bytes());
    }));
  }
  return summary;
}

absl::Status Snapshot::InvalidRow(std::string_view bucket, std::string_view key) const {
  return absl::DataLossError(
      fmt::format("{}: row \"{}\" of bucket {} is damaged", input_->name(), Printable(key), bucket));
}

}  // namespace cairn::kv::etcd

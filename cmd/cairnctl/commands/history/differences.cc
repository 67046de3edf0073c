#include "cmd/cairnctl/commands/history/differences.h"

#include <fmt/format.h>

#include <array>
#include <cstring>
#include <filesystem>
#include <optional>

#include "cmd/cairnctl/output/go_text.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

using SpooledSizes = std::array<int, 2>;  // The sizes precede an entry's two messages.

constexpr std::uint64_t kSpoolKeepFree = 64 << 20;  // The disk may be a member's.

mvccpb::KeyValue AbsentKey(const std::string& key) {
  mvccpb::KeyValue kv;
  kv.set_key(key);
  return kv;
}

// A key's revisions say what it was earlier. After a compaction, nothing else tells a cluster from its copy.
absl::Status CheckSameHistory(const mvccpb::KeyValue& earlier, kv::Revision at,
                              const mvccpb::KeyValue& later) {
  if (!IsLive(later) || later.create_revision() > at.value()) return absl::OkStatus();
  if (earlier.create_revision() == later.create_revision() &&
      (later.mod_revision() > at.value() ||
       (earlier.mod_revision() == later.mod_revision() && HaveSameContent(earlier, later))))
    return absl::OkStatus();
  return absl::FailedPreconditionError(
      fmt::format("the archive is that of another cluster: they disagree on {} at revision {}; to use it, "
                  "name its history with --archive-history",
                  Quoted(later.key()), at));
}

class SpoolJoin {
 public:
  SpoolJoin(const DifferenceSpool& spool, JoinVisitor visit) : spool_(spool), visit_(visit) {}

  absl::Status Take(const mvccpb::KeyValue& kv) {
    CAIRN_RETURN_IF_ERROR(VisitSpooledBelow(kv.key()));
    if (!next_ || next_->before.key() != kv.key()) return visit_({.before = AbsentKey(kv.key())}, kv);
    CAIRN_RETURN_IF_ERROR(visit_(*next_, kv));
    return Advance();
  }

  absl::Status VisitSpooledBelow(std::optional<std::string_view> limit) {
    while (next_ && (!limit || next_->before.key() < *limit)) {
      CAIRN_RETURN_IF_ERROR(visit_(*next_, AbsentKey(next_->before.key())));
      CAIRN_RETURN_IF_ERROR(Advance());
    }
    return absl::OkStatus();
  }

  absl::Status Advance() {
    next_.reset();
    if (offset_ == spool_.end()) return absl::OkStatus();
    CAIRN_ASSIGN_OR_RETURN(next_, spool_.Read(offset_));
    return absl::OkStatus();
  }

 private:
  const DifferenceSpool& spool_;
  const JoinVisitor visit_;
  std::uint64_t offset_ = 0;
  std::optional<KeyDifference> next_;
};

}  // namespace

absl::Status DifferenceSpool::Append(const KeyDifference& difference) {
  const SpooledSizes sizes = {static_cast<int>(difference.before.ByteSizeLong()),
                              static_cast<int>(difference.after.ByteSizeLong())};
  buffer_.resize(buffer_.size() + sizeof(sizes));
  std::memcpy(&buffer_[buffer_.size() - sizeof(sizes)], sizes.data(), sizeof(sizes));
  buffer_ += difference.before.SerializeAsString();
  buffer_ += difference.after.SerializeAsString();
  if (buffer_.size() < memory_bytes_) return absl::OkStatus();
  if (file_ == nullptr) {
    std::error_code error;
    const std::filesystem::path directory = std::filesystem::temp_directory_path(error);
    if (error)
      return absl::FailedPreconditionError("cannot use the temporary directory (TMPDIR): " + error.message());
    CAIRN_ASSIGN_OR_RETURN(file_, kv::ScratchFile::Open(directory / "cairnctl-", kSpoolKeepFree));
  }
  CAIRN_RETURN_IF_ERROR(file_->Append(buffer_));
  buffer_.clear();
  return absl::OkStatus();
}

absl::StatusOr<std::string> DifferenceSpool::Take(std::uint64_t& offset, std::size_t length) const {
  std::string bytes;
  if (offset < file_bytes()) {
    CAIRN_RETURN_IF_ERROR(file_->ReadAt(offset, length, bytes));
  } else {
    bytes = buffer_.substr(offset - file_bytes(), length);
  }
  if (bytes.size() != length) return absl::DataLossError("a temporary file is truncated");
  offset += length;
  return bytes;
}

absl::StatusOr<KeyDifference> DifferenceSpool::Read(std::uint64_t& offset) const {
  SpooledSizes sizes{};
  CAIRN_ASSIGN_OR_RETURN(const std::string head, Take(offset, sizeof(sizes)));
  std::memcpy(sizes.data(), head.data(), sizeof(sizes));
  CAIRN_ASSIGN_OR_RETURN(const std::string body, Take(offset, static_cast<std::size_t>(sizes[0]) +
                                                                  static_cast<std::size_t>(sizes[1])));
  KeyDifference difference;
  if (!difference.before.ParseFromArray(body.data(), sizes[0]) ||
      !difference.after.ParseFromArray(body.data() + sizes[0], sizes[1])) {
    return absl::DataLossError("a temporary file is damaged");
  }
  return difference;
}

bool HaveSameContent(const mvccpb::KeyValue& a, const mvccpb::KeyValue& b) {
  return IsLive(a) == IsLive(b) && a.lease() == b.lease() && a.value() == b.value();
}

absl::Status JoinWithKeys(const DifferenceSpool& spool, const KeySelection& keys, TimelinePoint point,
                          JoinVisitor visit) {
  SpoolJoin join(spool, visit);
  CAIRN_RETURN_IF_ERROR(join.Advance());
  const auto take = [&join](const mvccpb::KeyValue& kv) { return join.Take(kv); };
  CAIRN_RETURN_IF_ERROR(point.timeline->ForEachKey(keys, point.revision, take));
  return join.VisitSpooledBelow(std::nullopt);
}

absl::Status ForEachDifference(const KeySelection& keys, TimelinePoint before, TimelinePoint after,
                               absl::FunctionRef<absl::Status(const KeyDifference&)> visit) {
  DifferenceSpool spool;
  const auto keep = [&spool](const mvccpb::KeyValue& kv) { return spool.Append({.before = kv}); };
  CAIRN_RETURN_IF_ERROR(before.timeline->ForEachKey(keys, before.revision, keep));
  const bool check = before.timeline != after.timeline && !before.foreign && !after.foreign &&
                     before.revision <= after.revision;
  return JoinWithKeys(
      spool, keys, after, [&](const KeyDifference& spooled, const mvccpb::KeyValue& kv) -> absl::Status {
        if (check) CAIRN_RETURN_IF_ERROR(CheckSameHistory(spooled.before, before.revision, kv));
        return HaveSameContent(spooled.before, kv) ? absl::OkStatus()
                                                   : visit({.before = spooled.before, .after = kv});
      });
}

}  // namespace cairn::ctl

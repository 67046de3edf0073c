#include "kv/feature/etcd/format/etcd_source.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <string_view>
#include <system_error>
#include <utility>

#include "kv/feature/etcd/format/etcd_wal.h"
#include "kv/model/text.h"
#include "raft/base/files.h"
#include "raft/base/status.h"
#include "raft/base/unique_fd.h"

namespace cairn::kv::etcd {
namespace {

// Holds the shared lock that bbolt takes for read-only access.
class LockedInput final : public recovery::BackupBytesInput {
 public:
  static absl::StatusOr<std::unique_ptr<LockedInput>> Open(const std::string& path) {
    std::unique_ptr<LockedInput> input(new LockedInput(path));
    if (!input->descriptor_.valid()) return input->ReadError();
    // Other errors mean a file system without locks, on which etcd does not run.
    if (flock(input->descriptor_.get(), LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
      return absl::FailedPreconditionError(fmt::format(
          "{} is in use by a running etcd: use `etcdctl snapshot save FILE`, and give FILE", path));
    }
    CAIRN_ASSIGN_OR_RETURN(input->size_, files::Size(path));
    return input;
  }

  [[nodiscard]] const std::string& name() const override { return path_; }
  [[nodiscard]] std::uint64_t size() const override { return size_; }
  absl::Status Read(std::uint64_t offset, std::size_t length, std::string& out) override {
    return files::ReadAt(descriptor_.get(), offset, length, out) ? absl::OkStatus() : ReadError();
  }

 private:
  explicit LockedInput(std::string path)
      : path_(std::move(path)), descriptor_(open(path_.c_str(), O_RDONLY | O_CLOEXEC)) {}

  [[nodiscard]] absl::Status ReadError() const {
    return absl::UnavailableError(
        fmt::format("cannot read {}: {}", path_, std::generic_category().message(errno)));
  }

  const std::string path_;
  const UniqueFd descriptor_;
  std::uint64_t size_ = 0;
};

absl::Status CheckComplete(Snapshot& database, const std::filesystem::path& wal) {
  AppliedState applied{.index = database.consistent_index(), .compacted = database.compacted()};
  CAIRN_RETURN_IF_ERROR(database.ScanLeases([&](const LeaseRow& lease) {
    applied.leases.insert(lease.id);
    return absl::OkStatus();
  }));
  WalCheck check(std::move(applied));
  std::set<std::string> names = ListWalSegments(wal);
  const std::uint64_t index = database.consistent_index();
  const auto first = std::find_if(names.rbegin(), names.rend(), [&](const std::string& name) {
    return name.substr(17, 16) <= fmt::format("{:016x}", index);
  });
  if (first == names.rend())
    return absl::NotFoundError(
        fmt::format("{} has no readable write-ahead log with entry {}", wal.string(), index));
  names.erase(names.begin(), names.find(*first));
  for (const std::string& name : names) {
    CAIRN_ASSIGN_OR_RETURN(const auto segment, LockedInput::Open(wal / name));
    CAIRN_RETURN_IF_ERROR(check.Read(*segment));
  }
  CAIRN_RETURN_IF_ERROR(check.Finish());
  std::set<std::uint64_t> listed;
  const auto add_member = [&](std::string_view id, std::string_view /*member*/) {
    std::uint64_t member = 0;
    if (std::from_chars(id.data(), id.data() + id.size(), member, 16).ec != std::errc())
      return database.InvalidRow(kMembersBucket, id);
    listed.insert(member);
    return absl::OkStatus();
  };
  CAIRN_RETURN_IF_ERROR(database.file().Scan(kMembersBucket, add_member));
  return check.CheckSoleMember(listed);
}

absl::StatusOr<Snapshot> OpenDirectory(const std::filesystem::path& path, const Progress& progress) {
  std::error_code error;
  const std::filesystem::path member =
      std::filesystem::exists(path / "member", error) ? path / "member" : path;
  if (std::filesystem::exists(path / kConvertedFile, error) ||
      std::filesystem::exists(member / ".." / kConvertedFile, error)) {
    return absl::FailedPreconditionError(
        fmt::format("cairnd has taken over {}, so etcd's files there are outdated: use `cairnctl snapshot "
                    "save FILE`, and give FILE",
                    path.string()));
  }
  if (std::filesystem::exists(member / ".." / "identity", error) && !IsSource(member / "snap/db")) {
    return absl::InvalidArgumentError(fmt::format(
        "{} belongs to cairn, not to etcd: use `cairnctl snapshot save FILE`, and give FILE", path.string()));
  }
  const std::string file = member / "snap/db";
  if (!std::filesystem::exists(file, error) && !error) {
    return absl::InvalidArgumentError(fmt::format(
        "{} is a directory without etcd's member/snap/db: give a snapshot file or etcd's --data-dir",
        path.string()));
  }
  CAIRN_ASSIGN_OR_RETURN(auto input, LockedInput::Open(file));
  CAIRN_ASSIGN_OR_RETURN(Snapshot database,
                         Snapshot::Open(std::move(input), recovery::BackupDigest::kOptional, progress));
  const absl::Status complete = CheckComplete(database, member / "wal");
  if (complete.ok()) return database;
  return absl::FailedPreconditionError(fmt::format(
      "{} may be incomplete: {}. Start etcd, run `etcdctl snapshot save FILE`, and give FILE. To accept "
      "losing the latest writes instead, run `cairnctl snapshot restore {} --skip-hash-check`",
      path.string(), MessageOf(complete), ShellWord(file)));
}

}  // namespace

absl::StatusOr<std::unique_ptr<recovery::BackupBytesInput>> OpenLocked(const std::string& path) {
  return LockedInput::Open(path);
}

// WAL segments are named SEQUENCE-FIRSTINDEX.wal, with 16 hexadecimal digits each.
std::set<std::string> ListWalSegments(const std::string& directory) {
  std::set<std::string> names;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(directory, error)) {
    const std::string name = entry.path().filename();
    if (name.size() == 37 && name.ends_with(".wal")) names.insert(name);
  }
  return names;
}

bool IsSource(const std::string& path) {
  std::error_code error;
  if (std::filesystem::is_directory(path, error)) return true;
  std::string page_id;
  return std::filesystem::is_regular_file(path, error) && files::ReadAt(path, 0, 8, page_id).ok() &&
         StartsLikeDatabase(page_id);
}

absl::StatusOr<Snapshot> OpenSource(const std::string& path, recovery::BackupDigest digest,
                                    const Progress& progress) {
  std::error_code error;
  if (std::filesystem::is_directory(path, error)) return OpenDirectory(path, progress);
  CAIRN_ASSIGN_OR_RETURN(auto input, LockedInput::Open(path));
  return Snapshot::Open(std::move(input), digest, progress);
}

}  // namespace cairn::kv::etcd

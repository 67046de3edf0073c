#include "kv/datadir/data_directory.h"

#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <system_error>
#include <utility>
#include <vector>

#include "kv/datadir/checksummed_file.h"
#include "kv/datadir/locked_directory.h"
#include "kv/model/text.h"
#include "raft/base/files.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

namespace fs = std::filesystem;

template <typename... Arguments>
absl::Status Reject(fmt::format_string<Arguments...> format, Arguments&&... arguments) {
  return absl::FailedPreconditionError(fmt::format(format, std::forward<Arguments>(arguments)...));
}

// A directory without an identity must hold no log, store or unfinished restore.
absl::Status CheckEmpty(const std::string& path, const std::vector<std::string>& parts) {
  std::error_code error;
  if (fs::exists(path + "/" + LockedDirectory::kRestoring, error)) {
    return Reject("a backup was being restored into {}, and that has not ended: restore it again", path);
  }
  for (const std::string& part : parts) {
    if (!LockedDirectory::HasLog(part)) continue;
    return Reject(
        "{} has data in it, but {} has no identity file; give a directory that is empty or complete", part,
        path);
  }
  return absl::OkStatus();
}

// An interrupted first start may have stored the members that it was given.
absl::Status CheckSameMember(const std::string& path, const DirectoryOwner& recorded,
                             const DirectoryOwner& requested) {
  if (recorded.cluster == requested.cluster && recorded.member == requested.member) return absl::OkStatus();
  return Reject(
      "{} belongs to member {:016x} of cluster {:016x}, whose first start was interrupted, and the flags "
      "describe member {:016x} of cluster "
      "{:016x}; give the flags it was made with, or another --data-dir",
      path, recorded.member.value(), recorded.cluster.value(), requested.member.value(),
      requested.cluster.value());
}

absl::Status RejectUnknownLog(const std::string& path) {
  return Reject(
      "{} has no identity file, so the owner of this log is unknown; bring back the whole directory", path);
}

absl::Status CheckPresent(const std::vector<std::string>& parts) {
  for (const std::string& part : parts) {
    if (LockedDirectory::HasLog(part)) continue;
    return Reject(
        "{} is missing or empty: this member has lost its vote and its acknowledged entries; "
        "bring it back, or put a new member in its place ('cairnctl member replace')",
        part);
  }
  return absl::OkStatus();
}

}  // namespace

bool DataDirectory::HoldsMember(const std::string& path) {
  const absl::StatusOr<std::optional<OwnerRecord>> owner = LockedDirectory::OwnerOf(path);
  if (std::error_code error; fs::exists(path + "/member/snap/db", error)) return true;
  return !owner.ok() || (owner->has_value() && (*owner)->complete);
}

absl::Status DataDirectory::CheckNotForeign(const std::string& path, const std::string& log_path,
                                            const std::string& etcd_path) {
  std::error_code error;
  const auto canonical = [&error](const std::string& each) {
    return fs::weakly_canonical(fs::absolute(each, error), error) / "";
  };
  if (canonical(path) == canonical(log_path) && !error) {
    return Reject("--wal-dir is {}, the data directory itself; give a directory of its own", log_path);
  }
  if (fs::exists(path + "/identity", error)) {
    const bool known = log_path == path + "/log" || fs::exists(log_path + "/identity", error);
    return known || !LockedDirectory::HasLog(log_path) ? absl::OkStatus() : RejectUnknownLog(log_path);
  }
  CAIRN_RETURN_IF_ERROR(CheckEmpty(path, {}));  // An interrupted restore may have written `member`.
  for (const std::string& each : {path, etcd_path}) {
    // etcd's directory is private to its user; what cannot be read is not known to be empty.
    const bool unreadable = ::access((each + "/member").c_str(), R_OK) != 0 && errno == EACCES &&
                            (each != path || fs::exists(each + "/member", error));
    if (!unreadable && !LockedDirectory::HasContent(each + "/member")) continue;
    return Reject(
        "{0} looks like a data directory of etcd, but member/snap/db is missing or this user may not read "
        "it; "
        "start as its owner, import it with 'cairnctl snapshot restore {2} --data-dir {1}' "
        "(docs/from-etcd/migration.md), or give another --data-dir to start empty",
        each, each == path ? "NEW-DIRECTORY" : ShellWord(path), ShellWord(each));
  }
  return CheckEmpty(path, {log_path, path + "/store"});
}

absl::StatusOr<std::unique_ptr<DataDirectory>> DataDirectory::Open(const Options& requested) {
  CAIRN_RETURN_IF_ERROR(CheckNotForeign(requested.path, requested.log_path, requested.path));
  std::unique_ptr<DataDirectory> directory(new DataDirectory());
  CAIRN_ASSIGN_OR_RETURN(directory->data_, LockedDirectory::Open(requested.path, "--data-dir"));
  CAIRN_RETURN_IF_ERROR(directory->LoadOrCreateIdentity(requested));
  // The data directory itself may be the operator's, and RocksDB creates its files readable for all. A copy
  // or an earlier release may have left these folders open.
  for (const char* const name : {"store", "log", "member", LockedDirectory::kFormerMember})
    files::MakePrivate(requested.path + "/" + name);
  return directory;
}

absl::Status DataDirectory::LoadOrCreateIdentity(const Options& requested) {
  const std::vector<std::string> parts = {requested.log_path, store_path()};
  CAIRN_ASSIGN_OR_RETURN(const std::optional<OwnerRecord> owner, data_->ReadOwner());
  is_new_ = !owner || !owner->complete;
  DirectoryOwner identity = requested.identity;
  if (requested.fetch_identity && is_new_) {
    CAIRN_ASSIGN_OR_RETURN(identity, requested.fetch_identity());
    CAIRN_RETURN_IF_ERROR(PinnedPaths(data_->pinned()).Check());  // The volume may have come meanwhile.
  }
  identity_ = owner ? owner->identity : identity;
  if (owner) {
    if (is_new_) CAIRN_RETURN_IF_ERROR(CheckSameMember(path(), owner->identity, identity));
    // An interrupted first start may lack either part. That is safe: it has acknowledged nothing.
    if (owner->complete)
      CAIRN_RETURN_IF_ERROR(
          CheckPresent(requested.store_may_be_lost ? std::vector{requested.log_path} : parts));
  } else {
    CAIRN_RETURN_IF_ERROR(CheckEmpty(path(), parts));
  }
  CAIRN_ASSIGN_OR_RETURN(log_, LockedDirectory::Open(requested.log_path, "--wal-dir"));
  CAIRN_ASSIGN_OR_RETURN(const std::optional<OwnerRecord> log_owner, log_->ReadOwner());
  log_incarnation_ = owner ? owner->log : std::nullopt;
  CAIRN_RETURN_IF_ERROR(CheckLogOwner(log_owner));
  // A repeated first start adopts the log that it is given, since none holds acknowledged data yet.
  if (is_new_) log_incarnation_ = log_owner ? log_owner->log : identity.incarnation;
  // Data directory first: after a crash, a missing log is created, but a log on its own is rejected.
  if (!owner) CAIRN_RETURN_IF_ERROR(data_->WriteOwner({.identity = identity_, .complete = false}));
  if (log_owner && log_owner->identity == identity_) return absl::OkStatus();
  return log_->WriteOwner({.identity = identity_, .complete = true, .log = log_incarnation_});
}

absl::Status DataDirectory::CheckLogOwner(const std::optional<OwnerRecord>& owner) const {
  // The random incarnation ties the two together. The cluster differs after a crash in ChangeCluster().
  if (owner && owner->identity.member == identity_.member &&
      owner->identity.incarnation == identity_.incarnation) {
    if (is_new_ || owner->log == log_incarnation_) return absl::OkStatus();
    return Reject(
        "{} is a log that a first start of this member began and did not finish; what it voted for and "
        "acknowledged since is in another one: give the --wal-dir that it was last started with",
        log_path());
  }
  if (owner) {
    return Reject(
        "{} is the log of member {:016x} of cluster {:016x} with another data directory than {}; give the "
        "--wal-dir that goes with this one",
        log_path(), owner->identity.member.value(), owner->identity.cluster.value(), path());
  }
  if (is_new_ && !LockedDirectory::HasLog(log_path())) return absl::OkStatus();
  return RejectUnknownLog(log_path());
}

absl::Status DataDirectory::ChangeCluster(raft::ClusterId cluster) {
  OwnerRecord owner{.identity = identity_, .complete = true, .log = log_incarnation_};
  owner.identity.cluster = cluster;
  CAIRN_RETURN_IF_ERROR(data_->WriteOwner(owner));
  identity_ = owner.identity;
  return log_->WriteOwner(owner);  // After a crash, Open() does this.
}

PinnedPaths DataDirectory::Pin() const {
  PinnedPaths paths = data_->pinned();
  paths.Add(log_->pinned());
  paths.Add(store_path());
  return paths;
}

absl::Status DataDirectory::MarkComplete() {
  if (!is_new_) return absl::OkStatus();
  return data_->WriteOwner({.identity = identity_, .complete = true, .log = log_incarnation_});
}

namespace {

constexpr const char* kCopyFile = "copy";

std::string CopiedIdentityOf(const DirectoryOwner& identity) {
  return fmt::format("cluster {:016x}\nincarnation {:016x}\n", identity.cluster.value(),
                     identity.incarnation.value());
}

absl::Status CopyError(const std::string& directory, raft::NodeId member, std::string_view evidence) {
  return absl::FailedPreconditionError(
      fmt::format("{0} is not the current data directory of member {1:x}: {2}. To make a separate cluster of "
                  "it, start it once with --force-new-cluster. If it is the member's own, delete {0}/{3}",
                  directory, member.value(), evidence, kCopyFile));
}

}  // namespace

absl::Status MarkAsCopy(const DataDirectory& directory, std::string_view evidence) {
  const absl::Status error = CopyError(directory.path(), directory.identity().member, evidence);
  const absl::Status marked = WriteFields(directory.path(), kCopyFile,
                                          CopiedIdentityOf(directory.identity()) + std::string(evidence));
  return marked.ok() ? error : Annotate(marked, evidence);
}

absl::Status CheckNotACopy(const std::string& directory) {
  const absl::StatusOr<std::string> fields = ReadFields(directory, kCopyFile);
  if (!fields.ok() && !absl::IsDataLoss(fields.status())) return absl::OkStatus();
  const std::optional<OwnerRecord> owner = LockedDirectory::OwnerOf(directory).value_or(std::nullopt);
  if (!owner) return absl::OkStatus();
  if (!fields.ok()) return CopyError(directory, owner->identity.member, "an earlier start found that");
  const std::string identity = CopiedIdentityOf(owner->identity);
  if (!fields->starts_with(identity)) return absl::OkStatus();
  return CopyError(directory, owner->identity.member,
                   "an earlier start found that " + fields->substr(identity.size()));
}

}  // namespace cairn::kv

#include "kv/feature/etcd/swap/layout.h"

#include <absl/strings/str_replace.h>
#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "kv/datadir/checksummed_file.h"
#include "kv/datadir/member_folder.h"
#include "kv/feature/etcd/format/etcd_source.h"
#include "kv/feature/recovery/backup/restored_directory.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/checksum.h"
#include "raft/base/files.h"
#include "raft/base/status.h"
#include "raft/log/posix_disk.h"

namespace cairn::kv::etcd::swap {
namespace {

constexpr char kPromiseFile[] = "promise";
constexpr std::string_view kAcceptedPrefix = "accepted-";

bool PathExists(const std::string& path) {
  std::error_code error;
  return std::filesystem::exists(path, error);
}

// Also after a conversion, when etcd's segments may have been deleted.
bool IsEtcdWalDirectory(const std::string& path) {
  std::error_code error;
  return PathExists(path + "/cairn") ||
         std::any_of(std::filesystem::directory_iterator(path, error), {},
                     [](const auto& entry) { return entry.path().extension() == ".wal"; });
}

std::string CanonicalDirectory(const std::string& path) {
  std::error_code error;
  return std::filesystem::weakly_canonical(std::filesystem::absolute(path, error), error) / "";
}

std::string ShellQuoted(const std::string& path) {
  std::error_code error;
  return fmt::format(
      "'{}'", absl::StrReplaceAll(std::filesystem::absolute(path, error).string(), {{"'", R"('\'')"}}));
}

// Covers both meta pages at every page size. Each start of etcd commits a transaction, which rewrites one.
absl::StatusOr<std::uint64_t> DatabaseFingerprint(const std::string& path) {
  std::string head;
  CAIRN_RETURN_IF_ERROR(files::ReadAt(path, 0, 128 << 10, head));
  return Checksum(head);
}

absl::Status WriteFields(const std::string& directory, const std::string& name, const std::string& fields) {
  CAIRN_ASSIGN_OR_RETURN(const auto disk, raft::PosixDisk::Open(directory));
  return ReplaceChecksummed(*disk, name, "format 1\n" + fields);
}

absl::Status ReadFields(const std::string& directory, const std::string& name,
                        std::initializer_list<std::pair<std::string_view, std::uint64_t*>> fields) {
  const std::string path = directory + "/" + name;
  CAIRN_ASSIGN_OR_RETURN(const auto disk, raft::PosixDisk::Open(directory));
  CAIRN_ASSIGN_OR_RETURN(const std::string text, ReadChecksummed(*disk, name));
  CAIRN_ASSIGN_OR_RETURN(std::string_view rest, FieldsOf(text, 1, path));
  for (const auto& [field, value] : fields) {
    if (!TakeField(rest, field, 16, *value))
      return Corruption(path, text.size() - rest.size(), "a field is missing");
  }
  return absl::OkStatus();
}

}  // namespace

Layout::Layout(const Settings& settings)
    : data_(settings.data_directory), etcd_wal_(data_ + "/member/wal"), log_(settings.log_directory) {
  // etcd's --wal-dir may equal cairn's default.
  if (PathExists(log_ + "/identity") || (!has_own_wal_directory() && !IsEtcdWalDirectory(log_))) return;
  etcd_wal_ = log_;
  // The operator will delete `member`.
  const bool in_member = CanonicalDirectory(etcd_wal_).starts_with(CanonicalDirectory(data_ + "/member"));
  log_ = in_member ? data_ + "/log" : etcd_wal_ + "/cairn";
}

bool Layout::NeedsConversion() const {
  return !PathExists(data_ + "/identity") && (HasEtcdFiles() || IsTakenOver());
}
bool Layout::IsTakenOver() const { return PathExists(data_ + "/" + kConvertedFile); }
bool Layout::HasEtcdFiles() const { return MemberFolder(data_).HasEtcdDatabase(); }
bool Layout::HasChosenStore() const { return LockedDirectory::HasContent(chosen_store()); }

std::optional<std::string> Layout::AcceptedStore() const {
  std::optional<std::string> newest;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(work(), error)) {
    if (entry.path().filename().string().starts_with(kAcceptedPrefix))
      newest = std::max(newest.value_or(""), entry.path().string());
  }
  return newest;
}

// Names each file, since the directory may also hold the operator's own, such as certificates.
std::string Layout::HowToGoBack(bool database_is_retired) const {
  const std::string data = ShellQuoted(data_);
  const std::string restore = fmt::format("mv {0}/{1} {0}/member/snap/db && ", data, kRetiredEtcdDatabase);
  return fmt::format(
      "stop cairnd on all members, run `{}rm -rf {} "
      "{}/{{store,identity,members,peers,damaged,repairs,forced,archived,quiet-ranges,reserve,converting,"
      "{},{},member/{}}}` in bash on each, and start etcd; writes made on cairn are lost",
      database_is_retired ? restore : "", ShellQuoted(log_), data, kConvertedFile, kEtcdGuardFile,
      kSwapMarkerFile);
}

std::string Layout::HowToDeleteEtcdFiles() const {
  return fmt::format("delete {}/member{}", data_,
                     has_own_wal_directory() ? fmt::format(" and {}/*.wal", etcd_wal_) : "");
}

absl::Status Layout::CheckNoRemains() const {
  const bool clean = IsTakenOver() ? PathExists(work())
                                   : !HasChosenStore() && !LockedDirectory::HasContent(log_) &&
                                         !LockedDirectory::HasContent(work());
  if (clean) return IsTakenOver() ? absl::OkStatus() : CheckEtcdFilesCurrent();
  // The files may be the operator's own, such as etcd's --log-outputs, so do not advise deleting them.
  if (!IsTakenOver() && !PathExists(log_ + "/identity") && !PathExists(work())) {
    return absl::FailedPreconditionError(
        fmt::format("cairnd needs the directory {}, which is not empty; move its files elsewhere",
                    HasChosenStore() ? chosen_store() : log_));
  }
  return absl::FailedPreconditionError(
      fmt::format("{} or {} has files of an earlier conversion, but there is no identity file; bring back "
                  "the whole directory, or {}",
                  data_, log_, HowToGoBack(!HasEtcdFiles())));
}

absl::Status Layout::CheckEtcdFilesCurrent() const {
  CAIRN_ASSIGN_OR_RETURN(const std::uint64_t current, DatabaseFingerprint(etcd_database()));
  if (SwapMarker(data_).MarkedDatabase() != current) return absl::OkStatus();
  return absl::FailedPreconditionError(fmt::format(
      "{0}/member is from a converted directory, and lacks the writes made on cairn. To keep those, move or "
      "mount that whole directory. To convert etcd's outdated data again, delete {0}/member/{1}",
      data_, kSwapMarkerFile));
}

absl::Status Layout::CheckEtcdFilesUnchanged() const {
  if (!HasEtcdFiles()) return absl::OkStatus();
  std::uint64_t recorded = 0;
  CAIRN_RETURN_IF_ERROR(ReadFields(data_, kConvertedFile, {{"database", &recorded}}));
  CAIRN_ASSIGN_OR_RETURN(const std::uint64_t current, DatabaseFingerprint(etcd_database()));
  if (current == recorded && !SwapMarker(data_).ShowsReplacement()) return absl::OkStatus();
  const std::string cause = current == recorded
                                ? fmt::format(
                                      "{}/member was replaced with a copy of etcd's files, but cairn's newer "
                                      "data beside it is unchanged",
                                      data_)
                                : fmt::format(
                                      "etcd has run on {} since cairnd took it over, or 'member' was "
                                      "replaced, so each may have writes that the other lacks",
                                      data_);
  return absl::FailedPreconditionError(fmt::format(
      "{}. To keep etcd's data: {}. To keep cairn's: {}", cause, HowToGoBack(),
      NeedsConversion() ? "replace this member"
                        : fmt::format("move {0}/member and {0}/{1} away", data_, kEtcdGuardFile)));
}

// Ends etcd's use of the directory. If etcd ran again, it would serve data without cairn's writes, and
// acknowledge writes that cairn never sees. The guard file stops the etcd program. An embedded etcd ignores
// it, so the fingerprint of the database is recorded first and compared at each start. A difference stops
// cairnd, because neither side's data is then known to be complete.
absl::Status Layout::TakeOver() const {
  if (IsTakenOver()) {
    CAIRN_RETURN_IF_ERROR(CheckEtcdFilesUnchanged());
  } else {
    CAIRN_RETURN_IF_ERROR(files::MakeDirectory(work()));
    CAIRN_RETURN_IF_ERROR(files::Sync(data_));
    CAIRN_ASSIGN_OR_RETURN(const std::uint64_t fingerprint, DatabaseFingerprint(etcd_database()));
    CAIRN_RETURN_IF_ERROR(WriteFields(data_, kConvertedFile, fmt::format("database {:016x}\n", fingerprint)));
  }
  if (PathExists(data_ + "/" + kEtcdGuardFile)) return absl::OkStatus();
  // Without etcd's files, the way back would delete the only copy of the data.
  if (!HasEtcdFiles())
    return files::Replace(data_, kEtcdGuardFile, "This file keeps etcd from starting here.\n");
  LogInfo("from now on etcd does not start on this directory",
          {{"to_go_back", fmt::format("see {}/{}", data_, kEtcdGuardFile)}});
  return files::Replace(data_, kEtcdGuardFile,
                        fmt::format("cairnd has taken over this directory. This file keeps etcd from "
                                    "starting on outdated data.\nTo go back while 'member' exists: {}.\n",
                                    HowToGoBack()));
}

absl::StatusOr<Ballot> Layout::ReadPromise() const {
  Ballot ballot;
  if (!PathExists(work() + "/" + kPromiseFile)) return ballot;
  CAIRN_RETURN_IF_ERROR(
      ReadFields(work(), kPromiseFile, {{"round", &ballot.first}, {"proposer", &ballot.second}}));
  return ballot;
}

absl::Status Layout::WritePromise(const Ballot& ballot) const {
  return WriteFields(work(), kPromiseFile,
                     fmt::format("round {:016x}\nproposer {:016x}\n", ballot.first, ballot.second));
}

absl::Status Layout::AcceptNewStore(const Ballot& ballot) const {
  const std::optional<std::string> previous = AcceptedStore();
  CAIRN_RETURN_IF_ERROR(files::Rename(
      new_store(),
      fmt::format("{}/{}{:016x}-{:016x}", work(), kAcceptedPrefix, ballot.first, ballot.second)));
  CAIRN_RETURN_IF_ERROR(files::Sync(work()));
  if (previous) files::RemoveTree(*previous);
  return absl::OkStatus();
}

absl::Status Layout::Choose(const std::string& store) const {
  CAIRN_RETURN_IF_ERROR(files::Rename(store, chosen_store()));
  return files::Sync(data_);
}

absl::Status Layout::Finish(const LockedDirectory& data, const DirectoryOwner& identity,
                            const raft::EntryId& applied) const {
  files::RemoveTree(log_);  // Of an interrupted call.
  CAIRN_ASSIGN_OR_RETURN(const auto directory, LockedDirectory::Open(log_, "--wal-dir"));
  CAIRN_RETURN_IF_ERROR(recovery::CreateLogAt(log_, applied));
  const OwnerRecord owner{.identity = identity, .complete = true};
  CAIRN_RETURN_IF_ERROR(directory->WriteOwner(owner));
  return data.WriteOwner(owner);
}

absl::Status Layout::RemoveWorkFiles() const {
  if (!PathExists(work())) return absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(files::Sync(data_));  // The identity first.
  files::RemoveTree(work());
  return files::Sync(data_);
}

absl::Status CheckNotFollowing(const Settings& settings) {
  if (!settings.follow) return absl::OkStatus();
  return absl::FailedPreconditionError(
      fmt::format("--follow-etcd needs an empty --data-dir, but {} is etcd's", settings.data_directory));
}

absl::Status CheckHasWal(const std::string& directory) {
  if (!ListWalSegments(directory).empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      fmt::format("{} holds no readable write-ahead log; give the --wal-dir that etcd had", directory));
}

}  // namespace cairn::kv::etcd::swap

// `etcdutl hashkv`.
#include <fmt/format.h>

#include <map>
#include <string>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/progress.h"
#include "cmd/cairnctl/output/rows.h"
#include "kv/feature/etcd/format/etcd_source.h"
#include "kv/store/crc32c.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kFileHashUsage = {
    .path = "hashkv",
    .arguments = "<filename>",
    .summary = "Prints etcd's hash of the history in a snapshot file",
    .details =
        "Simple output has hash, revision, compact revision. The hash is what etcd computes for the file;\n"
        "a running cairn member reports a different one.",
    .examples = "etcdutl hashkv backup.db -w json",
};

struct FileHash {
  std::uint32_t hash = 0;
  kv::Revision revision;
  kv::Revision compacted;
};

using LiveVersions = std::map<std::string, kv::RevisionId, std::less<>>;

// Of the rows up to the compact revision, etcd hashes those that are still live at the hashed revision, or
// all if no key is. The placeholder of --bump-revision counts as live.
bool IsHashed(const kv::etcd::EtcdChange& change, const FileHash& at, const LiveVersions& live) {
  if (change.id.main > at.revision) return false;
  if (change.id.main > at.compacted || change.kv.key.empty()) return true;
  if (live.empty()) return !change.deletion || change.id.main != at.compacted;
  const auto found = live.find(change.kv.key);
  return found != live.end() && found->second == change.id;
}

absl::StatusOr<FileHash> HashHistory(kv::etcd::Snapshot& source, std::int64_t revision) {
  LiveVersions live;
  const auto track = [&](const kv::etcd::EtcdChange& change) {
    if (revision != 0 && change.id.main.value() > revision) return absl::OkStatus();
    const auto entry = live.insert_or_assign(std::string(change.kv.key), change.id).first;
    if (change.deletion) live.erase(entry);
    return absl::OkStatus();
  };
  CAIRN_ASSIGN_OR_RETURN(const kv::Revision current, source.ScanChanges(track));
  FileHash result{.hash = kv::ExtendCrc32c(0, kv::etcd::kKeyBucket),
                  .revision = revision == 0 ? current : kv::Revision{revision},
                  .compacted = source.compacted()};
  if (result.revision > current) return absl::OutOfRangeError("mvcc: required revision is a future revision");
  if (result.revision < result.compacted)
    return absl::OutOfRangeError("mvcc: required revision has been compacted");
  const auto extend = [&](std::string_view key, std::string_view value) {
    const std::optional<kv::etcd::EtcdChange> change = kv::etcd::DecodeChange(key, value);
    if (!change) return source.InvalidRow(kv::etcd::kKeyBucket, key);
    if (IsHashed(*change, result, live))
      result.hash = kv::ExtendCrc32c(kv::ExtendCrc32c(result.hash, key), value);
    return absl::OkStatus();
  };
  CAIRN_RETURN_IF_ERROR(source.file().Scan(kv::etcd::kKeyBucket, extend));
  return result;
}

absl::StatusOr<std::string> FileHashText(const FileHash& result, std::string_view format) {
  const std::string hash = std::to_string(result.hash);
  const std::string revision = std::to_string(result.revision.value());
  const std::string compacted = std::to_string(result.compacted.value());
  if (format == "simple") return fmt::format("{}, {}, {}\n", hash, revision, compacted);
  if (format == "json")
    return fmt::format("{{\"hash\":{},\"hashRevision\":{},\"compactRevision\":{}}}\n", hash, revision,
                       compacted);
  if (format == "fields")
    return fmt::format("\"Hash\" : {}\n\"Hash revision\" : {}\n\"Compact revision\" : {}\n", hash, revision,
                       compacted);
  if (format != "table") return BadFeature("unsupported output format");
  return DrawTable(
      {.header = {"hash", "hash revision", "compact revision"}, .rows = {{hash, revision, compacted}}});
}

struct FileHashFlags {
  std::int64_t revision = 0;

  void AddTo(FlagSet& flags) { flags.Add("rev", &revision, "the last revision to hash; 0: the file's last"); }
};

absl::StatusOr<std::string> HashSnapshotFile(CommandContext& context, const std::string& path,
                                             const FileHashFlags& flags) {
  if (!kv::etcd::IsSource(path)) {
    CAIRN_RETURN_IF_ERROR(kv::recovery::OpenBackupFile(path).status());
    return absl::InvalidArgumentError(fmt::format(
        "{} is not in etcd's format; convert a cairn backup with 'cairnctl snapshot export'", path));
  }
  CAIRN_ASSIGN_OR_RETURN(
      kv::etcd::Snapshot source,
      kv::etcd::OpenSource(path, kv::recovery::BackupDigest::kOptional, ProgressLines(context)));
  CAIRN_ASSIGN_OR_RETURN(const FileHash hash, HashHistory(source, flags.revision));
  return FileHashText(hash, context.options().format);
}

absl::Status RunFileHash(CommandContext& context, const Arguments& arguments, const FileHashFlags& flags) {
  if (arguments.size() != 1) return absl::InvalidArgumentError("hashkv requires exactly one argument");
  if (flags.revision < 0) return BadArguments("--rev must not be negative");
  CAIRN_ASSIGN_OR_RETURN(const std::string text, HashSnapshotFile(context, arguments[0], flags));
  return context.Write(text);
}

}  // namespace

constexpr CliCommand kFileHashCommand = {kFileHashUsage, WithFlags<FileHashFlags, RunFileHash>};

}  // namespace cairn::ctl

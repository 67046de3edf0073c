#include "cmd/cairnctl/commands/snapshot/snapshot_warning.h"

#include <fmt/format.h>

#include "cmd/cairnctl/output/go_text.h"
#include "kv/recovery/backup/backup_reader.h"

namespace cairn::ctl {

bool MaybePrintSnapshotWarning(CommandContext& context, const std::string& path) {
  auto input = kv::recovery::OpenBackupFile(path);
  if (!input.ok()) return false;
  const auto backup =
      kv::recovery::BackupReader::Open(*std::move(input), kv::recovery::BackupDigest::kOptional);
  if (!backup.ok() || (*backup)->info().warning.empty()) return false;
  context.Err(fmt::format("Warning: {}\n", Printable((*backup)->info().warning)));
  return true;
}

}  // namespace cairn::ctl

#include "cmd/cairnctl/commands/snapshot/snapshot_warning.h"

#include <fmt/format.h>

#include "cmd/cairnctl/output/go_text.h"
#include "kv/etcd/format/dropped_prefix_quotas.h"
#include "kv/recovery/backup/backup_reader.h"

namespace cairn::ctl {

bool MaybePrintSnapshotWarning(CommandContext& context, const std::string& path) {
  const std::string warning = kv::recovery::WarningOfBackup(path);
  if (warning.empty()) return false;
  context.Err(fmt::format("Warning: {}\n", Printable(warning)));
  return true;
}

void WarnOfDroppedQuotas(CommandContext& context, const std::string& path) {
  if (const std::string dropped = kv::etcd::WarningOfDroppedQuotas(path); !dropped.empty())
    context.Err(fmt::format("Warning: {}\n", dropped));
}

}  // namespace cairn::ctl

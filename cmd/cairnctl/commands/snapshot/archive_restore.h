#pragma once

#include <optional>
#include <string>

#include "cmd/cairnctl/cli/command_context.h"
#include "cmd/cairnctl/commands/snapshot/archive_flags.h"
#include "kv/recovery/backup/restored_directory.h"

namespace cairn::ctl {

// `snapshot restore --archive`. Without `to`, it restores the newest state.
absl::StatusOr<kv::recovery::RestoredMember> RestoreFromArchive(CommandContext& context,
                                                                const ArchiveFlags& archive,
                                                                const std::optional<std::string>& to,
                                                                const kv::Settings& settings,
                                                                std::optional<std::int64_t> revision_bump);

}  // namespace cairn::ctl

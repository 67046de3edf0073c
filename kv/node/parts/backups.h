#pragma once

#include <memory>

#include "cairn/diagnosis.pb.h"
#include "kv/config/settings.h"
#include "kv/node/node_storage.h"
#include "kv/recovery/backup/backup_schedule.h"
#include "raft/replica/runtime/runtime.h"

namespace cairn::kv::node {

// For --backup-dir and for the archive's bases.
recovery::BackupSchedule::Options BackupOptionsOf(const NodeStorage& storage, raft::Group& group,
                                                  std::chrono::milliseconds interval);

// Sets up scheduled backups; null without --backup-dir. The open store and the group must outlive the result.
std::unique_ptr<recovery::BackupSchedule> ScheduleBackups(const Settings& settings,
                                                          const NodeStorage& storage, raft::Group& group);

void DescribeBackups(const BackupSettings& settings, const recovery::BackupSchedule::Stats& stats,
                     cairn::v1::MemberDetails& details);

}  // namespace cairn::kv::node

#include "kv/recovery/backup/restore_store.h"

#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "kv/store/directory/disk_store_directory.h"
#include "kv/store/directory/snapshot_transfer.h"
#include "kv/store/generation.h"
#include "kv/store/revision_bump.h"
#include "kv/store/schema/auth_rows.h"
#include "kv/store/schema/schema.h"
#include "raft/base/status.h"

namespace cairn::kv::recovery {
namespace {

// Each block is verified before it is written, and the whole backup before the store is opened.
absl::Status CopyFiles(BackupReader& backup, IncomingStore& incoming) {
  std::string bytes;
  while (true) {
    CAIRN_ASSIGN_OR_RETURN(const std::optional<BackupBlock> block, backup.Next(bytes));
    if (!block) return absl::OkStatus();
    const IncomingStore::Position at{.file = block->file, .offset = block->offset};
    CAIRN_RETURN_IF_ERROR(incoming.Write(at, bytes));
  }
}

// Deletes the `meta` rows that describe the old cluster, such as alarms and former members.
absl::Status DeleteClusterRows(OrderedKv& kv, WriteBatch& batch) {
  constexpr std::array<std::string_view, 6> kKeptRows = {schema::kStateRow,     schema::kFormatRow,
                                                         schema::kCompactedRow, schema::kCompactionRow,
                                                         schema::kWatermarkRow, schema::kQuotaUsageRow};
  const auto cursor = kv.NewCursor(Family::kMeta, {.lower = "", .upper = std::nullopt});
  for (cursor->Seek(""); cursor->Valid(); cursor->Next()) {
    if (cursor->key() == schema::kClusterVersionRow || cursor->key().starts_with(schema::kAuthRowPrefix) ||
        cursor->key().starts_with(schema::kQuotaRowPrefix))
      continue;
    if (std::ranges::find(kKeptRows, cursor->key()) == kKeptRows.end()) {
      batch.Delete(Family::kMeta, cursor->key());
    }
  }
  return cursor->status();
}

}  // namespace

absl::StatusOr<RestoredStore> RestoreStore(BackupReader& backup, const std::string& directory,
                                           const RestoreOptions& options) {
  // A replay writes in order and reads little, so a server's caches would only take memory.
  const StoreOptions store_options{.block_cache_bytes = 32 << 20,
                                   .memtable_bytes = 16 << 20,
                                   .key_index_bytes = 16 << 20,
                                   .record_cache_bytes = 1 << 20};
  DiskStoreDirectory store_directory(directory, store_options);
  store_directory.DiscardIncoming(
      [](std::string_view /*position*/) { return true; });  // Left by a killed restore.
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<IncomingStore> incoming,
                         store_directory.Receive(backup.info().image));
  CAIRN_RETURN_IF_ERROR(CopyFiles(backup, *incoming));
  CAIRN_ASSIGN_OR_RETURN(OpenedStore opened, incoming->Open());
  // Opening rolls back a partly applied request, whose rows would become visible below the raised revision.
  CAIRN_ASSIGN_OR_RETURN(const std::shared_ptr<Generation> generation,
                         Generation::Open(std::move(opened), store_options, nullptr));
  if (options.replay) CAIRN_RETURN_IF_ERROR(options.replay(generation));
  OrderedKv& kv = generation->kv();
  const std::unique_ptr<WriteBatch> batch = kv.NewBatch();
  CAIRN_RETURN_IF_ERROR(DeleteClusterRows(kv, *batch));
  CAIRN_ASSIGN_OR_RETURN(const schema::StateRow state,
                         PutRaisedState(generation->state(), options.revision_bump, *batch));
  batch->Put(Family::kMeta, schema::kMembersRow, schema::EncodeMembers(options.members));
  batch->Put(Family::kMeta, schema::kGenesisRow, schema::EncodeMembers(options.members));
  CAIRN_RETURN_IF_ERROR(kv.Write(*batch));
  CAIRN_RETURN_IF_ERROR(kv.FlushAll());
  CAIRN_RETURN_IF_ERROR(incoming->MakeCurrent());
  return RestoredStore{.meta = SnapshotMetaOf(state, options.members), .revision = state.revision};
}

}  // namespace cairn::kv::recovery

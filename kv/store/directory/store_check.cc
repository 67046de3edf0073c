#include "kv/store/directory/store_check.h"

#include <algorithm>
#include <filesystem>
#include <memory>
#include <system_error>

#include "kv/store/directory/disk_store_directory.h"
#include "kv/store/rocksdb/rocks_kv.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

// The fallback if the store cannot be opened to list its live tables.
std::vector<std::string> AllTables(const std::string& directory) {
  std::vector<std::string> paths;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(directory, error)) {
    if (entry.path().extension() == ".sst") paths.push_back(entry.path().string());
  }
  return paths;
}

}  // namespace

absl::StatusOr<StoreCheck> CheckStore(const std::string& store_directory) {
  CAIRN_ASSIGN_OR_RETURN(const std::string directory, DiskStoreDirectory::CurrentIn(store_directory));
  StoreCheck check;
  std::vector<std::string> tables;
  const absl::StatusOr<std::unique_ptr<OrderedKv>> kv = OpenRocksKvReadOnly(directory, {});
  if (kv.ok()) {
    tables = (*kv)->Tables();
  } else if (absl::IsDataLoss(kv.status())) {
    check.damage.emplace_back(MessageOf(kv.status()));
    tables = AllTables(directory);
  } else {
    return kv.status();
  }
  std::ranges::sort(tables);
  for (const std::string& table : tables) {
    ++check.tables;
    absl::Status status = CheckTableFile(table);
    if (status.ok()) continue;
    if (!absl::IsDataLoss(status)) return status;
    check.damage.emplace_back(MessageOf(status));
  }
  return check;
}

}  // namespace cairn::kv

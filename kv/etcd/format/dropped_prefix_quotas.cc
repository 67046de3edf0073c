#include "kv/etcd/format/dropped_prefix_quotas.h"

#include <fmt/format.h>

#include <filesystem>

#include "kv/etcd/format/etcd_schema.h"
#include "kv/etcd/format/restore_file.h"
#include "kv/store/prefix_quota/quota_rows.h"

namespace cairn::kv::etcd {

std::string WarningOfDroppedQuotas(bolt::BucketReader& file) {
  PrefixQuotaTable table;
  const absl::Status read = file.Scan(kQuotaBucket, [&](std::string_view row, std::string_view value) {
    return table.all().size() < kMaxQuotas && schema::DecodeQuotaRow(row, value, table)
               ? absl::OkStatus()
               : absl::DataLossError("invalid row");
  });
  if (!read.ok() || table.empty()) return "";
  std::string text =
      "prefix quotas do not pass through etcd's files; on cairn, set these again with 'cairnctl quota set':";
  for (const auto& quota : table.all())
    text += fmt::format(" {} ({} bytes{}),", PrefixText(quota->prefix), quota->max_bytes.load(),
                        quota->max_keys > 0 ? fmt::format(", {} keys", quota->max_keys.load()) : "");
  text.pop_back();
  return text;
}

std::string WarningOfDroppedQuotas(const std::string& path) {
  if (!WasWrittenByEtcd(path)) return "";
  std::string database = path;
  for (const char* const below : {"/snap/db", "/member/snap/db"}) {
    if (std::error_code error; std::filesystem::exists(path + below, error)) database = path + below;
  }
  const auto input = recovery::OpenBackupFile(database);
  if (!input.ok()) return "";
  absl::StatusOr<bolt::BucketReader> file = bolt::BucketReader::Open(**input);
  return file.ok() ? WarningOfDroppedQuotas(*file) : "";
}

}  // namespace cairn::kv::etcd

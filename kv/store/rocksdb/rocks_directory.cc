#include "kv/store/rocksdb/rocks_directory.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/store/ordered_kv.h"
#include "kv/store/rocksdb/rocks_errors.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

constexpr const char* kInitializedFile = "INITIALIZED";  // Empty, so it fits on a full disk.

bool NamesManifest(std::string_view current) {
  constexpr std::string_view kPrefix = "MANIFEST-";
  return current.starts_with(kPrefix) && current.ends_with('\n') &&
         current.find_first_not_of("0123456789", kPrefix.size()) == current.size() - 1;
}

}  // namespace

bool MarkInitialized(rocksdb::Env& env, const std::string& directory) {
  const std::string path = directory + "/" + kInitializedFile;
  return env.FileExists(path).ok() || rocksdb::WriteStringToFile(&env, "", path).ok();
}

absl::StatusOr<bool> IsInitialized(rocksdb::Env& env, const std::string& directory) {
  std::vector<std::string> names;
  const rocksdb::Status listed = env.GetChildren(directory, &names);
  if (listed.IsNotFound()) return false;
  CAIRN_RETURN_IF_ERROR(ToStatus(listed, fmt::format("listing {}", directory)));
  if (std::ranges::count(names, kInitializedFile) > 0) return true;
  // Checkpoints and stores of older versions have no marker. An interrupted first flush leaves CURRENT and at
  // most one table for each family.
  const auto tables =
      std::ranges::count_if(names, [](const std::string& name) { return name.ends_with(".sst"); });
  return std::cmp_greater(tables, std::ranges::count(names, "CURRENT") > 0 ? kFamilies : 0);
}

absl::Status CheckManifest(rocksdb::Env& env, const std::string& directory) {
  const std::string operation = fmt::format("opening {}", directory);
  std::string current;
  CAIRN_RETURN_IF_ERROR(
      ToStatus(rocksdb::ReadFileToString(&env, directory + "/CURRENT", &current), operation));
  if (!NamesManifest(current)) {
    return absl::DataLossError(fmt::format("{}/CURRENT does not name a MANIFEST", directory));
  }
  current.pop_back();
  const std::string path = directory + "/" + current;
  std::string manifest;
  CAIRN_RETURN_IF_ERROR(ToStatus(rocksdb::ReadFileToString(&env, path, &manifest), operation));
  const std::optional<std::size_t> hole = FindManifestHole(manifest);
  if (!hole) return absl::OkStatus();
  return absl::DataLossError(fmt::format("{} offset {}: records are overwritten with zeros", path, *hole));
}

}  // namespace cairn::kv

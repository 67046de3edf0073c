#include "tests/kv/store/stress/unsynced_changes.h"

#include <filesystem>
#include <fstream>
#include <utility>

namespace cairn::kv::stress {

void UnsyncedChanges::Add(NewName name, std::shared_ptr<File> file) {
  files_[name.path] = std::move(file);
  const std::string directory = std::filesystem::path(name.path).parent_path();
  names_[directory].push_back(std::move(name));
}

std::shared_ptr<UnsyncedChanges::File> UnsyncedChanges::Created(const std::string& path) {
  auto file = std::make_shared<File>();
  const absl::MutexLock lock(&mu_);
  Add({.path = path}, file);
  return file;
}

void UnsyncedChanges::Linked(const std::string& from, const std::string& to) {
  const absl::MutexLock lock(&mu_);
  Add({.path = to}, files_[from]);
}

void UnsyncedChanges::Renamed(const std::string& from, const std::string& to,
                              std::optional<std::string> replaced) {
  const absl::MutexLock lock(&mu_);
  Add({.path = to, .replaced = std::move(replaced)}, files_[from]);
}

void UnsyncedChanges::DirectorySynced(const std::string& directory) {
  const absl::MutexLock lock(&mu_);
  names_.erase(directory);
}

void UnsyncedChanges::Lose(Rng& rng) {
  const absl::MutexLock lock(&mu_);
  for (const auto& [path, file] : std::exchange(files_, {})) {
    if (file == nullptr || file->synced == file->size || !std::filesystem::exists(path)) continue;
    file->size = rng.Between(file->synced, file->size);
    std::filesystem::resize_file(path, file->size);
  }
  for (auto& [directory, names] : std::exchange(names_, {})) {
    for (const std::size_t kept = rng.Between(0, names.size()); names.size() > kept; names.pop_back()) {
      std::filesystem::remove_all(names.back().path);
      if (names.back().replaced) std::ofstream(names.back().path) << *names.back().replaced;
    }
  }
}

}  // namespace cairn::kv::stress

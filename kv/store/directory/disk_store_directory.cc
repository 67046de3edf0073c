#include "kv/store/directory/disk_store_directory.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <memory>
#include <set>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "kv/store/rocksdb/rocks_kv.h"
#include "raft/base/files.h"
#include "raft/base/space_need.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

constexpr const char* kCurrent = "CURRENT";
constexpr const char* kStorePrefix = "store-";
constexpr const char* kOutgoingPrefix = "outgoing-";
constexpr const char* kDamagedStore = "damaged";
constexpr const char* kUnconfirmedCopy = "UNCONFIRMED";

// RocksDB writes its own CURRENT last when it creates a store.
bool HoldsStore(const std::string& directory) { return files::Size(directory + "/CURRENT").ok(); }

bool IsStoreName(std::string_view name) {
  return name.starts_with(kStorePrefix) &&
         name.find_first_not_of("0123456789", name.find('-') + 1) == std::string::npos;
}

// Empty if CURRENT is garbled: as a path, zeroes would name the directory itself.
std::string StoreNamedBy(const absl::StatusOr<std::string>& current) {
  const std::string name = current.ok() ? current->substr(0, current->find('\n')) : "";
  return IsStoreName(name) ? name : "";
}

bool IsTable(std::string_view name) { return name.ends_with(".sst"); }

// Lists a checkpoint's files, oldest tables first. Later checkpoints share those, so an interrupted transfer
// can reuse them.
absl::StatusOr<std::vector<StoreImage::FileInfo>> ListFiles(const std::string& directory) {
  std::vector<StoreImage::FileInfo> files;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(directory, error)) {
    const std::string name = entry.path().filename().string();
    if (name.starts_with("LOG") || name == "LOCK" || name == "IDENTITY") continue;
    files.push_back({.name = name, .size = entry.file_size(error)});
  }
  if (error) return absl::InternalError(fmt::format("cannot list {}: {}", directory, error.message()));
  std::sort(files.begin(), files.end(), [](const auto& a, const auto& b) {
    return IsTable(a.name) != IsTable(b.name) ? IsTable(a.name) : a.name < b.name;
  });
  return files;
}

// Damage in an image is damage in the store: they share their tables.
absl::Status ReportImageDamage(const StoreOptions& options, absl::Status status) {
  if (options.on_damage && absl::IsDataLoss(status)) options.on_damage(status);
  return status;
}

class DiskImage final : public StoreImage {
 public:
  DiskImage(std::string directory, std::string origin, std::vector<FileInfo> files,
            const StoreOptions& options)
      : directory_(std::move(directory)),
        origin_(std::move(origin)),
        files_(std::move(files)),
        options_(options) {}
  ~DiskImage() override { files::RemoveTree(directory_); }
  DiskImage(const DiskImage&) = delete;
  DiskImage& operator=(const DiskImage&) = delete;

  [[nodiscard]] const std::vector<FileInfo>& files() const override { return files_; }
  [[nodiscard]] const std::string& origin() const override { return origin_; }
  absl::Status Read(std::size_t file, std::uint64_t offset, std::size_t length, std::string& out) override {
    if (file >= files_.size()) return absl::OutOfRangeError("no such file in the image");
    const std::string path = directory_ + "/" + files_[file].name;
    CAIRN_RETURN_IF_ERROR(files::ReadAt(path, offset, length, out));
    // The checksums of a backup or a transfer would also match a table that was corrupt before.
    const bool last_bytes = offset + length >= files_[file].size;
    return last_bytes && IsTable(path) ? ReportImageDamage(options_, CheckTableFile(path)) : absl::OkStatus();
  }
  absl::StatusOr<std::shared_ptr<OrderedKv>> Open() override {
    absl::StatusOr<std::unique_ptr<OrderedKv>> kv = OpenRocksKvReadOnly(directory_, options_);
    CAIRN_RETURN_IF_ERROR(ReportImageDamage(options_, kv.status()));
    return std::shared_ptr<OrderedKv>(*std::move(kv));
  }

 private:
  const std::string directory_;
  const std::string origin_;
  const std::vector<FileInfo> files_;
  const StoreOptions options_;
};

}  // namespace

bool DiskStoreDirectory::IsOwnEntry(std::string_view name) {
  return IsStoreName(name) || name.starts_with(kOutgoingPrefix) || name == kCurrent ||
         name == std::string(kCurrent) + ".new" || name == kDamagedStore ||
         name == IncomingFiles::kIncoming || name == kUnconfirmedCopy ||
         name == std::string(kUnconfirmedCopy) + ".new";
}

absl::Status DiskStoreDirectory::MarkUnconfirmedCopy() {
  is_unconfirmed_copy_ = true;
  const files::ScopedNeed need(files::Need::kVital);
  return files::Replace(directory_, kUnconfirmedCopy, "");
}

void DiskStoreDirectory::ConfirmCopy() {
  if (is_unconfirmed_copy_.exchange(false)) files::RemoveTree(directory_ + "/" + kUnconfirmedCopy);
}

std::string DiskStoreDirectory::NewName(const char* prefix) {
  return fmt::format("{}{:06}", prefix, ++last_number_);
}

absl::Status DiskStoreDirectory::SetCurrent(const std::string& name) {
  const files::ScopedNeed need(files::Need::kVital);
  CAIRN_RETURN_IF_ERROR(files::Replace(directory_, kCurrent, name + "\n"));
  if (damaged_.empty()) return absl::OkStatus();
  return files::Rename(directory_ + "/" + std::exchange(damaged_, {}), directory_ + "/" + kDamagedStore);
}

void DiskStoreDirectory::ReserveNumberOf(std::string_view name) {
  const std::string_view digits = name.substr(name.find('-') + 1);
  std::uint64_t number = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), number);
  last_number_ = std::max(last_number_.load(), number);
}

absl::Status DiskStoreDirectory::OpenForRepair() {
  CAIRN_RETURN_IF_ERROR(files::MakeDirectory(directory_));
  const std::string current = StoreNamedBy(files::ReadAll(directory_ + "/" + kCurrent));
  std::set<std::string> stores;
  ReserveNumberOf(current);  // A damaged CURRENT must not name the new store before that is verified.
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(directory_, error)) {
    const std::string found = entry.path().filename().string();
    if (found.starts_with(kOutgoingPrefix)) files::RemoveTree(entry.path().string());
    if (!IsStoreName(found)) continue;
    ReserveNumberOf(found);
    stores.insert(found);
  }
  if (error) return absl::InternalError(fmt::format("cannot list {}: {}", directory_, error.message()));
  if (stores.empty()) return absl::OkStatus();
  damaged_ = stores.contains(current) ? current : *stores.begin();
  // The others are left from interrupted transfers, and take the space that this one needs.
  stores.erase(damaged_);
  for (const std::string& store : stores) files::RemoveTree(directory_ + "/" + store);
  return absl::OkStatus();
}

absl::StatusOr<OpenedStore> DiskStoreDirectory::OpenCurrent() {
  CAIRN_RETURN_IF_ERROR(files::MakeDirectory(directory_));
  absl::StatusOr<std::string> current = files::ReadAll(directory_ + "/" + kCurrent);
  if (!current.ok() && !absl::IsNotFound(current.status())) return current.status();
  std::string name = StoreNamedBy(current);
  std::error_code error;
  std::vector<std::string> leftovers;
  std::string unnamed;  // A store that CURRENT does not name.
  for (const auto& entry : std::filesystem::directory_iterator(directory_, error)) {
    const std::string found = entry.path().filename().string();
    if (!found.starts_with(kStorePrefix) && !found.starts_with(kOutgoingPrefix)) continue;
    ReserveNumberOf(found);
    if (found == name) continue;
    if (IsOwnEntry(found)) leftovers.push_back(found);
    if (found.starts_with(kStorePrefix) && HoldsStore(entry.path().string())) unnamed = found;
  }
  if (error) return absl::InternalError(fmt::format("cannot list {}: {}", directory_, error.message()));
  // These checks precede any change, because the data may still be recoverable.
  if (current.ok() && !std::filesystem::is_directory(directory_ + "/" + name, error)) {
    return absl::DataLossError(
        fmt::format("{}/{} names the store \"{}\", which is not there: put it back, or remove the member and "
                    "add it anew with an empty directory",
                    directory_, kCurrent, name));
  }
  if (!unnamed.empty() && (name.empty() || !HoldsStore(directory_ + "/" + name))) {
    return absl::DataLossError(fmt::format(
        "{}/{} does not name a store, though {} holds one: write its name there if it is the right "
        "one, or remove the member and add it anew with an empty directory",
        directory_, kCurrent, unnamed));
  }
  if (name.empty()) {
    // A crash may have interrupted the creation of a store; it holds no acknowledged data.
    name = NewName(kStorePrefix);
    CAIRN_RETURN_IF_ERROR(files::MakeDirectory(directory_ + "/" + name));
    CAIRN_RETURN_IF_ERROR(SetCurrent(name));
  }
  for (const std::string& leftover : leftovers) files::RemoveTree(directory_ + "/" + leftover);
  is_unconfirmed_copy_ = !absl::IsNotFound(files::Size(directory_ + "/" + kUnconfirmedCopy).status());
  return OpenStore(name);
}

absl::StatusOr<std::string> DiskStoreDirectory::CurrentIn(const std::string& directory) {
  const absl::StatusOr<std::string> current = files::ReadAll(directory + "/" + kCurrent);
  if (!current.ok() && !absl::IsNotFound(current.status())) return current.status();
  const std::string name = StoreNamedBy(current);
  if (!name.empty() && HoldsStore(directory + "/" + name)) return directory + "/" + name;
  return absl::DataLossError(fmt::format("{}/{} does not name a store", directory, kCurrent));
}

absl::StatusOr<OpenedStore> DiskStoreDirectory::OpenStore(const std::string& name) const {
  const std::string path = directory_ + "/" + name;
  CAIRN_RETURN_IF_ERROR(files::Observe("open", path));
  CAIRN_ASSIGN_OR_RETURN(std::shared_ptr<OrderedKv> kv, OpenRocksKv(path, options_));
  return OpenedStore{.kv = std::move(kv),
                     .name = name,
                     .remove = [path] { files::RemoveTree(path); },
                     .scratch = directory_ + "/" + kOutgoingPrefix + "sort-"};
}

absl::StatusOr<std::unique_ptr<StoreImage>> DiskStoreDirectory::MakeImage(const OpenedStore& store) {
  absl::StatusOr<std::string> identity = files::ReadAll(directory_ + "/" + store.name + "/IDENTITY");
  if (absl::IsNotFound(identity.status()))
    return ReportImageDamage(options_, absl::DataLossError(identity.status().message()));
  CAIRN_ASSIGN_OR_RETURN(std::string origin, std::move(identity));
  origin.erase(std::remove(origin.begin(), origin.end(), '\n'), origin.end());
  const std::string copy = directory_ + "/" + NewName(kOutgoingPrefix);
  CAIRN_RETURN_IF_ERROR(store.kv->Checkpoint(copy));
  absl::StatusOr<std::vector<StoreImage::FileInfo>> files = ListFiles(copy);
  if (!files.ok()) {
    files::RemoveTree(copy);
    return files.status();
  }
  return std::make_unique<DiskImage>(copy, std::move(origin), *std::move(files), options_);
}

absl::StatusOr<std::unique_ptr<IncomingStore>> DiskStoreDirectory::Receive(const ImageManifest& manifest) {
  if (!damaged_.empty()) files::RemoveTree(directory_ + "/" + kDamagedStore);
  absl::StatusOr<std::unique_ptr<IncomingStore>> incoming = IncomingFiles::Begin(*this, manifest);
  if (options_.on_snapshot_offered) options_.on_snapshot_offered(incoming.status());
  return incoming;
}

void DiskStoreDirectory::DiscardIncoming(absl::FunctionRef<bool(std::string_view position)> obsolete) {
  const std::string incoming = directory_ + "/" + IncomingFiles::kIncoming;
  if (!files::Size(incoming).ok()) return;
  const absl::StatusOr<std::string> stored = files::ReadAll(incoming + "/" + IncomingFiles::kManifest);
  const absl::StatusOr<ImageManifest> manifest =
      stored.ok() ? ImageManifest::Decode(*stored) : stored.status();
  // A transfer cannot resume without its manifest.
  if (!manifest.ok() || obsolete(manifest->position)) files::RemoveTree(incoming);
}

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

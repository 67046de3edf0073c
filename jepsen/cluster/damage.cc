#include "jepsen/cluster/damage.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <optional>
#include <string_view>
#include <system_error>
#include <vector>

#include "raft/base/status.h"
#include "raft/base/unique_fd.h"

namespace cairn::jepsen {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t kSector = 512;
using Sector = std::array<char, kSector>;
using Page = std::array<char, 8 * kSector>;
using Block = std::array<char, 128 * kSector>;

class OpenedFile {
 public:
  OpenedFile(const std::string& path, int flags) : descriptor_(open(path.c_str(), flags | O_CLOEXEC)) {}

  bool good() const { return descriptor_.valid(); }
  std::uint64_t size() const {
    struct stat info{};
    return fstat(descriptor_.get(), &info) == 0 ? static_cast<std::uint64_t>(info.st_size) : 0;
  }
  // Reads zeros beyond the end, or if the file is missing.
  template <typename Bytes>
  Bytes Read(std::uint64_t offset) const {
    Bytes bytes{};
    if (good() && pread(descriptor_.get(), bytes.data(), bytes.size(), static_cast<off_t>(offset)) < 0)
      bytes = {};
    return bytes;
  }
  template <typename Bytes>
  bool Write(std::uint64_t offset, const Bytes& bytes) const {
    const std::size_t length = std::min<std::uint64_t>(bytes.size(), size() - offset);
    return pwrite(descriptor_.get(), bytes.data(), length, static_cast<off_t>(offset)) ==
           static_cast<ssize_t>(length);
  }

 private:
  const UniqueFd descriptor_;
};

absl::StatusOr<std::vector<std::string>> FilesBelow(const std::string& directory) {
  std::vector<std::string> files;
  std::error_code error;
  if (!fs::exists(directory, error)) return files;  // A new member may not have created it yet.
  for (fs::recursive_directory_iterator entry(directory, error), end; !error && entry != end;
       entry.increment(error)) {
    if (entry->is_regular_file(error)) files.push_back(entry->path().string());
  }
  if (error) return absl::UnavailableError(fmt::format("cannot list {}: {}", directory, error.message()));
  std::ranges::sort(files);
  return files;
}

ino_t InodeOf(const std::string& path) {
  struct stat info{};
  return stat(path.c_str(), &info) == 0 ? info.st_ino : 0;
}

// `old_path` is the baseline copy; empty for a new file.
absl::StatusOr<std::size_t> DropSectorsIn(const std::string& path, const std::string& old_path, Rng& rng) {
  const OpenedFile now(path, O_RDWR);
  const OpenedFile before(old_path, O_RDONLY);
  if (!now.good()) return absl::UnavailableError(fmt::format("cannot open {}", path));
  std::size_t lost = 0;
  for (std::uint64_t offset = 0; offset < now.size(); offset += kSector) {
    // Most of a log is unchanged, so compare whole blocks first.
    if (offset % sizeof(Block) == 0 && before.Read<Block>(offset) == now.Read<Block>(offset)) {
      offset += sizeof(Block) - kSector;
      continue;
    }
    const auto old = before.Read<Sector>(offset);
    if (old == now.Read<Sector>(offset) || rng.Chance(1, 2)) continue;
    if (!now.Write(offset, old)) return absl::UnavailableError(fmt::format("cannot write {}", path));
    ++lost;
  }
  return lost;
}

// The offset of a byte that is not zero. A new segment has data only at its start, so a miss narrows the
// search.
std::optional<std::uint64_t> PickWrittenByte(const OpenedFile& file, Rng& rng) {
  for (std::uint64_t offset = file.size(); offset > 0;) {
    offset = rng.Below(offset);
    const auto sector = file.Read<Sector>(offset);
    const auto byte = std::ranges::find_if(sector, [](char one) { return one != 0; });
    if (byte != sector.end()) return offset + static_cast<std::uint64_t>(byte - sector.begin());
  }
  return std::nullopt;
}

absl::StatusOr<InjectedDamage> DamageAt(const std::string& path, std::uint64_t offset, DamageKind kind,
                                        Rng& rng) {
  const std::string name = fs::path(path).filename().string();
  if (kind == DamageKind::kMissingFile) {
    if (unlink(path.c_str()) != 0) return absl::UnavailableError("cannot remove " + path);
    return InjectedDamage{.description = "lost " + name};
  }
  if (kind == DamageKind::kTruncatedFile) {
    if (truncate(path.c_str(), static_cast<off_t>(offset)) != 0)
      return absl::UnavailableError("cannot truncate " + path);
    return InjectedDamage{.description = fmt::format("has {} truncated to {} bytes", name, offset)};
  }
  const auto file = std::make_shared<OpenedFile>(path, O_RDWR);
  const std::uint64_t start = offset - offset % sizeof(Page);
  const auto before = file->Read<Page>(start);
  const bool flips = kind == DamageKind::kBitFlips;
  Page after = flips ? before : Page{};
  if (flips) after[offset - start] ^= static_cast<char>(rng.Between(1, 255));
  if (!file->Write(start, after)) return absl::UnavailableError("cannot write " + path);
  return InjectedDamage{
      .description = fmt::format("has {} in {} at byte {}", flips ? "flipped bits" : "a zeroed block", name,
                                 flips ? offset : start),
      .undo = [file, start, before] { return file->Write(start, before); }};
}

}  // namespace

absl::StatusOr<std::unique_ptr<UnsyncedWrites>> UnsyncedWrites::Since(const std::string& directory,
                                                                      const std::string& copy) {
  std::unique_ptr<UnsyncedWrites> writes(new UnsyncedWrites(directory, copy));
  std::error_code error;
  fs::remove_all(writes->copy_, error);
  CAIRN_ASSIGN_OR_RETURN(const std::vector<std::string> files, FilesBelow(directory));
  fs::create_directories(writes->copy_, error);
  for (const std::string& file : files) {
    const ino_t inode = InodeOf(file);
    if (writes->copies_.contains(inode)) continue;  // A hard link, as in a checkpoint.
    const std::string to = fmt::format("{}/{}", writes->copy_, inode);
    if (!error) fs::copy_file(file, to, error);
    if (error) return absl::UnavailableError(fmt::format("cannot copy {}: {}", file, error.message()));
    writes->copies_.emplace(inode, to);
  }
  return writes;
}

UnsyncedWrites::~UnsyncedWrites() {
  std::error_code ignored;
  fs::remove_all(copy_, ignored);
}

absl::StatusOr<std::size_t> UnsyncedWrites::DropSectors(Rng& rng) const {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<std::string> files, FilesBelow(directory_));
  std::size_t lost = 0;
  for (const std::string& file : files) {
    const auto copy = copies_.find(InodeOf(file));
    CAIRN_ASSIGN_OR_RETURN(const std::size_t here,
                           DropSectorsIn(file, copy == copies_.end() ? "" : copy->second, rng));
    lost += here;
  }
  return lost;
}

absl::StatusOr<InjectedDamage> DamageFile(const std::string& directory, std::string_view extension,
                                          DamageKind kind, Rng& rng) {
  CAIRN_ASSIGN_OR_RETURN(std::vector<std::string> files, FilesBelow(directory));
  std::erase_if(files, [&](const std::string& file) {
    // cairnd never reads the copies that it keeps for diagnosis.
    return !file.ends_with(extension) || file.starts_with(directory + "/damaged");
  });
  for (int attempt = 0; attempt < 1000 && !files.empty(); ++attempt) {
    const std::string& path = files[rng.Below(files.size())];
    if (const auto offset = PickWrittenByte(OpenedFile(path, O_RDONLY), rng))
      return DamageAt(path, *offset, kind, rng);
  }
  return absl::NotFoundError("all files are empty");
}

}  // namespace cairn::jepsen

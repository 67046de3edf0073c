#include "jepsen/cluster/damage.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <vector>

#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t kSector = 512;
using Sector = std::array<char, kSector>;
using Block = std::array<char, 128 * kSector>;

class File {
 public:
  File(const std::string& path, int flags) : descriptor_(open(path.c_str(), flags | O_CLOEXEC)) {}
  ~File() {
    if (descriptor_ >= 0) close(descriptor_);
  }
  File(const File&) = delete;
  File& operator=(const File&) = delete;

  bool good() const { return descriptor_ >= 0; }
  std::uint64_t size() const {
    struct stat about{};
    return fstat(descriptor_, &about) == 0 ? static_cast<std::uint64_t>(about.st_size) : 0;
  }
  // Zeros beyond the end, and from a file that is not there.
  template <typename Bytes>
  Bytes Read(std::uint64_t offset) const {
    Bytes bytes{};
    if (good() && pread(descriptor_, bytes.data(), bytes.size(), static_cast<off_t>(offset)) < 0) bytes = {};
    return bytes;
  }
  bool Write(std::uint64_t offset, const Sector& sector) const {
    const std::size_t length = std::min<std::uint64_t>(kSector, size() - offset);
    return pwrite(descriptor_, sector.data(), length, static_cast<off_t>(offset)) ==
           static_cast<ssize_t>(length);
  }

 private:
  const int descriptor_;
};

absl::StatusOr<std::vector<std::string>> FilesBelow(const std::string& directory) {
  std::vector<std::string> files;
  std::error_code error;
  for (fs::recursive_directory_iterator entry(directory, error), end; !error && entry != end;
       entry.increment(error)) {
    if (entry->is_regular_file(error)) files.push_back(entry->path().string());
  }
  if (error) return absl::UnavailableError(fmt::format("cannot list {}: {}", directory, error.message()));
  std::ranges::sort(files);
  return files;
}

ino_t NumberOf(const std::string& path) {
  struct stat about{};
  return stat(path.c_str(), &about) == 0 ? about.st_ino : 0;
}

// `old_path`: its copy; empty: it is new.
absl::StatusOr<std::size_t> LoseIn(const std::string& path, const std::string& old_path, Rng& rng) {
  const File now(path, O_RDWR);
  const File before(old_path, O_RDONLY);
  if (!now.good()) return absl::UnavailableError(fmt::format("cannot open {}", path));
  std::size_t lost = 0;
  for (std::uint64_t offset = 0; offset < now.size(); offset += kSector) {
    // Most of a log is as it was, and is passed over in large steps.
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

}  // namespace

absl::StatusOr<std::unique_ptr<UnsyncedWrites>> UnsyncedWrites::Since(const std::string& directory,
                                                                      const std::string& copy) {
  std::unique_ptr<UnsyncedWrites> writes(new UnsyncedWrites(directory, copy));
  std::error_code error;
  fs::remove_all(writes->copy_, error);
  CAIRN_ASSIGN_OR_RETURN(const std::vector<std::string> files, FilesBelow(directory));
  fs::create_directories(writes->copy_, error);
  for (const std::string& file : files) {
    const ino_t number = NumberOf(file);
    if (writes->copies_.contains(number))
      continue;  // Another name of the same: tables have some while a copy is made.
    const std::string to = fmt::format("{}/{}", writes->copy_, number);
    if (!error) fs::copy_file(file, to, error);
    if (error) return absl::UnavailableError(fmt::format("cannot copy {}: {}", file, error.message()));
    writes->copies_.emplace(number, to);
  }
  return writes;
}

UnsyncedWrites::~UnsyncedWrites() {
  std::error_code ignored;
  fs::remove_all(copy_, ignored);
}

absl::StatusOr<std::size_t> UnsyncedWrites::Lose(Rng& rng) const {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<std::string> files, FilesBelow(directory_));
  std::size_t lost = 0;
  for (const std::string& file : files) {
    const auto copy = copies_.find(NumberOf(file));
    CAIRN_ASSIGN_OR_RETURN(const std::size_t here,
                           LoseIn(file, copy == copies_.end() ? "" : copy->second, rng));
    lost += here;
  }
  return lost;
}

absl::StatusOr<std::string> FlipBits(const std::string& directory, Rng& rng) {
  CAIRN_ASSIGN_OR_RETURN(std::vector<std::string> files, FilesBelow(directory));
  std::erase_if(files, [](const std::string& file) {
    const std::string extension = fs::path(file).extension().string();
    return extension != ".log" && extension != ".sst";
  });
  // Most of a new segment is empty, and a bit there means nothing.
  for (int attempt = 0; attempt < 1000 && !files.empty(); ++attempt) {
    const std::string& path = files[rng.Below(files.size())];
    const File file(path, O_RDWR);
    const std::uint64_t sectors = file.size() / kSector;
    if (!file.good() || sectors == 0) continue;
    const std::uint64_t offset = rng.Below(sectors) * kSector;
    auto sector = file.Read<Sector>(offset);
    if (sector == Sector{}) continue;
    const std::uint64_t flips = rng.Between(1, 8);
    for (std::uint64_t flip = 0; flip < flips; ++flip) {
      sector[rng.Below(kSector)] ^= static_cast<char>(1U << rng.Below(8));
    }
    if (!file.Write(offset, sector)) return absl::UnavailableError(fmt::format("cannot write {}", path));
    return fmt::format("{} from byte {} on", fs::path(path).filename().string(), offset);
  }
  return absl::NotFoundError("all files are empty");
}

}  // namespace cairn::jepsen

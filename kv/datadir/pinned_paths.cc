#include "kv/datadir/pinned_paths.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <cerrno>

namespace cairn::kv {
namespace {

constexpr char kStorageReplaced[] = "cairn/storage-replaced";  // A status payload key.

}  // namespace

bool IsStorageReplaced(const absl::Status& status) { return status.GetPayload(kStorageReplaced).has_value(); }

void PinnedPaths::Add(std::string path, IfAbsent if_absent) {
  Pin& pin = pins_.emplace_back(Pin{.path = std::move(path), .if_absent = if_absent, .file = {}});
  if (struct stat found{}; ::stat(pin.path.c_str(), &found) == 0) pin.file = {found.st_dev, found.st_ino};
}

void PinnedPaths::Add(const PinnedPaths& others) {
  pins_.insert(pins_.end(), others.pins_.begin(), others.pins_.end());
}

std::vector<std::string> PinnedPaths::Directories() const {
  std::vector<std::string> directories;
  directories.reserve(pins_.size());
  for (const Pin& pin : pins_) directories.push_back(pin.path.substr(0, pin.path.rfind('/')));
  return directories;
}

absl::Status PinnedPaths::Check() {
  for (Pin& pin : pins_) {
    std::optional<FileId> now;
    if (struct stat found{}; ::stat(pin.path.c_str(), &found) == 0) {
      now = {found.st_dev, found.st_ino};
    } else if (errno != ENOENT && errno != ENOTDIR) {
      continue;
    }
    if (!pin.file && pin.if_absent == IfAbsent::kPinOnceItExists) pin.file = now;
    if (now == pin.file) continue;
    absl::Status status = absl::FailedPreconditionError(
        fmt::format("{} is no longer the storage that this member opened: a volume was mounted or unmounted "
                    "there, or the directory was replaced or deleted",
                    pin.path.ends_with("/LOCK") ? pin.path.substr(0, pin.path.rfind('/')) : pin.path));
    status.SetPayload(kStorageReplaced, absl::Cord());
    return status;
  }
  return absl::OkStatus();
}

}  // namespace cairn::kv

#pragma once

#include <absl/status/status.h>

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

namespace cairn::kv {

inline constexpr char kSwapMarkerFile[] = "outdated";  // In `member`.

// A file among etcd's in a converted directory. It tells them from an equal copy that was put back, and
// survives a copy of the whole directory (docs/formats/data-directory.md).
class SwapMarker {
 public:
  explicit SwapMarker(std::string data_directory) : data_(std::move(data_directory)) {}

  // False before the first Renew(). REQUIRES: `member` has etcd's database.
  [[nodiscard]] bool ShowsReplacement() const;
  // The checksum that etcd's database had when it was converted, if there is a marker.
  [[nodiscard]] std::optional<std::uint64_t> MarkedDatabase() const;

  // Makes all existing copies of `member` count as replacements. Does nothing if the directory was not
  // converted, or after a replacement. Durable on OK. REQUIRES: the data directory is locked.
  [[nodiscard]] absl::Status Renew() const;

 private:
  [[nodiscard]] std::string folder() const { return data_ + "/member"; }
  [[nodiscard]] std::string marker() const { return folder() + "/" + kSwapMarkerFile; }
  [[nodiscard]] std::string database() const { return folder() + "/snap/db"; }

  const std::string data_;
};

}  // namespace cairn::kv

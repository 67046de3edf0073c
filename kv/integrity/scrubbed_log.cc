#include "kv/integrity/scrubbed_log.h"

#include <fmt/format.h>

#include <utility>
#include <vector>

#include "raft/base/status.h"
#include "raft/log/recovery.h"

namespace cairn::kv {
namespace {

using Paths = std::vector<std::string>;

auto ByPath(absl::Status (*check)(raft::Disk&, const std::string&), raft::Disk& disk,
            const std::string& directory) {
  return [check, &disk, directory](const std::string& path) {
    return Annotate(check(disk, path.substr(directory.size() + 1)), directory);
  };
}

}  // namespace

kv::ScrubbedFiles SealedSegmentsOf(raft::Disk& disk, const std::string& directory) {
  auto list = [&disk, directory] {
    Paths paths = raft::SealedSegments(disk).value_or(Paths());
    for (std::string& path : paths) path = fmt::format("{}/{}", directory, path);
    return paths;
  };
  return {.list = std::move(list), .check = ByPath(raft::CheckSealedSegment, disk, directory)};
}

kv::ScrubbedFiles OpenSegmentOf(raft::Disk& disk, const std::string& directory) {
  auto list = [&disk, directory, first = true]() mutable {
    if (std::exchange(first, false)) return Paths();
    const absl::StatusOr<std::string> name = raft::OpenSegment(disk);
    return name.ok() ? Paths{fmt::format("{}/{}", directory, *name)} : Paths();
  };
  return {.list = std::move(list), .check = ByPath(raft::CheckOpenSegment, disk, directory)};
}

}  // namespace cairn::kv

#include "jepsen/nemesis/disaster/volume_copy.h"

#include <fmt/format.h>

#include <filesystem>
#include <system_error>

#include "jepsen/nemesis/disaster/survivors.h"
#include "raft/base/files.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

absl::Status CopyVolume(const std::string& from, const std::string& to) {
  std::error_code error;
  std::filesystem::copy(from, to, std::filesystem::copy_options::recursive, error);
  if (error) return absl::UnavailableError(fmt::format("cannot copy {}: {}", from, error.message()));
  return absl::OkStatus();
}

std::string CopyOf(const ServerNode& node) { return node.config().directory + ".old"; }

}  // namespace

absl::Status SaveVolume(TortureCluster& cluster, std::size_t node) {
  cluster.node(node).Kill();  // Makes the copy atomic, like a volume snapshot.
  CAIRN_RETURN_IF_ERROR(CopyVolume(cluster.node(node).data(), CopyOf(cluster.node(node))));
  CAIRN_RETURN_IF_ERROR(cluster.Start(node));
  return AwaitWrite(cluster, node);
}

absl::Status PutVolumeBack(ServerNode& node) {
  CAIRN_RETURN_IF_ERROR(node.Wipe());
  CAIRN_RETURN_IF_ERROR(CopyVolume(CopyOf(node), node.data()));
  files::RemoveTree(CopyOf(node));
  return absl::OkStatus();
}

absl::Status MoveVolumeCopy(const ServerNode& from, const ServerNode& to) {
  return files::Rename(CopyOf(from), to.data());
}

}  // namespace cairn::jepsen

#include "kv/membership/lineage_file.h"

#include <absl/strings/escaping.h>
#include <fmt/format.h>

#include "kv/datadir/checksummed_file.h"
#include "raft/transport/wire_convert.h"

namespace cairn::kv {
namespace {

constexpr const char* kLineageFile = "lineage";

std::string LineageOwnerOf(const DirectoryOwner& identity) {
  return fmt::format("cluster {:016x}\nincarnation {:016x}\n", identity.cluster.value(),
                     identity.incarnation.value());
}

}  // namespace

absl::Status RecordLineage(const DataDirectory& directory, const raft::Lineage& lineage) {
  raft::wire::Lineage message;
  raft::ToWire(lineage, message);
  return WriteFields(directory.path(), kLineageFile,
                     LineageOwnerOf(directory.identity()) + absl::Base64Escape(message.SerializeAsString()));
}

raft::Lineage ReadLineage(const std::string& directory, const DirectoryOwner& identity) {
  const std::string fields = ReadFields(directory, kLineageFile).value_or("");
  const std::string owner = LineageOwnerOf(identity);
  std::string bytes;
  raft::wire::Lineage message;
  if (!fields.starts_with(owner) || !absl::Base64Unescape(fields.substr(owner.size()), &bytes) ||
      !message.ParseFromString(bytes))
    return {};
  return raft::FromWire(message);
}

}  // namespace cairn::kv

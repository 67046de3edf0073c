#include "kv/node/storage_details.h"

#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <string>

namespace cairn::kv::node {

void DescribeStorage(const NodeStorage& storage, cairn::v1::MemberDetails& details) {
  const auto absolute = [](const std::string& path) {
    std::error_code error;
    return (std::filesystem::absolute(path, error) / "").lexically_normal().parent_path().string();
  };
  const std::string data = absolute(storage.directory().path());
  const std::string log = absolute(storage.directory().log_path());
  details.add_directories(data);
  if (!log.starts_with(data + "/")) details.add_directories(log);
  details.set_disk_sufficient_bytes(storage.disk_monitor().sufficient_bytes());

  details.set_incarnation(storage.identity().incarnation.value());
  for (auto& link : *details.mutable_links()) {
    if (const auto known = storage.seen_peers().IncarnationOf(raft::NodeId{link.to()}))
      link.set_incarnation(known->value());
  }
}

void DescribePlatform(cairn::v1::MemberDetails& details) {
  const auto variable = [](const char* name) {
    const char* const value =
        std::getenv(name);  // NOLINT(concurrency-mt-unsafe): set only before threads run.
    return std::string(value == nullptr ? "" : value);
  };
  details.set_node(variable("CAIRN_NODE"));
  details.set_zone(variable("CAIRN_ZONE"));
  if (!variable("KUBERNETES_SERVICE_HOST").empty()) {
    details.set_platform(cairn::v1::MemberDetails::KUBERNETES);
    details.set_pod(variable("POD"));
    details.set_pod_namespace(variable("NAMESPACE"));
  } else if (::getpid() == 1) {
    details.set_platform(cairn::v1::MemberDetails::CONTAINER);
  }
}

}  // namespace cairn::kv::node

#include "tests/jepsen/scripted/outsider.h"

#include <fmt/format.h>

#include <utility>
#include <vector>

#include "jepsen/cluster/ports.h"
#include "raft/base/files.h"
#include "raft/base/status.h"

namespace cairn::jepsen {

absl::StatusOr<Outsider> MakeOutsider(TortureCluster& cluster, std::size_t like, const std::string& name,
                                      const std::string& label) {
  ServerNode& model = cluster.node(like);
  CAIRN_ASSIGN_OR_RETURN(const std::vector<std::uint16_t> ports, FreePorts(2));
  NodeConfig config = model.config();
  config.name = name;
  config.client_port = ports[0];
  config.peer_port = config.proxy_port = ports[1];
  config.directory = fmt::format("{}/{}", cluster.options().directory, label);
  config.log = fmt::format("{}/{}.log", cluster.options().logs, label);
  config.gated = false;
  CAIRN_RETURN_IF_ERROR(files::MakeDirectory(config.directory));
  CAIRN_ASSIGN_OR_RETURN(
      const kv::client::Endpoint endpoint,
      kv::client::ParseEndpoint(config.url(config.client_port), cluster.endpoints()[like].tls));
  Outsider outsider{
      .node = std::make_unique<ServerNode>(model.program().server, std::move(config), model.program().flags,
                                           cluster.options().environment),
      .client = std::make_unique<kv::client::Client>(std::vector{endpoint})};
  outsider.node->SetMembership({.initial_cluster = cluster.initial_cluster()});
  CAIRN_RETURN_IF_ERROR(outsider.node->Wipe());
  return outsider;
}

}  // namespace cairn::jepsen

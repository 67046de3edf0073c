#include "cmd/cairn-bench/load/select_endpoints.h"

#include "kv/client/client.h"

namespace cairn::bench {

absl::StatusOr<std::vector<kv::client::Endpoint>> SelectEndpoints(const LoadOptions& options) {
  if (options.target == EndpointFilter::kAll) return options.endpoints;
  kv::client::Client client(options.endpoints, {.user = options.user, .password = options.password});
  std::vector<kv::client::Endpoint> chosen;
  for (std::size_t i = 0; i < options.endpoints.size(); ++i) {
    const auto status = client.maintenance().Status(i);
    if (!status.ok()) return status.status();
    const bool leads = status->leader() == status->header().member_id();
    if (leads == (options.target == EndpointFilter::kLeader)) chosen.push_back(options.endpoints[i]);
  }
  if (chosen.empty()) {
    return absl::NotFoundError(options.target == EndpointFilter::kLeader
                                   ? "none of the endpoints is the leader; name all of them"
                                   : "none of the endpoints is a follower; name all of them");
  }
  return chosen;
}

}  // namespace cairn::bench

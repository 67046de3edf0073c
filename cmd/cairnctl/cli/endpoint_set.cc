#include "cmd/cairnctl/cli/endpoint_set.h"

#include <algorithm>
#include <numeric>
#include <utility>
#include <vector>

#include "raft/base/status.h"
#include "raft/thread/thread.h"

namespace cairn::ctl {

absl::StatusOr<std::unique_ptr<kv::client::Client>> EndpointClient(CommandContext& context,
                                                                   bool whole_cluster) {
  absl::StatusOr<std::vector<kv::client::Endpoint>> endpoints =
      kv::client::ParseEndpoints(context.options().endpoints, context.tls());
  if (!endpoints.ok()) return endpoints.status();
  if (whole_cluster) {
    const absl::StatusOr<pb::MemberListResponse> members =
        context.client().cluster().MemberList(context.call_options());
    if (!members.ok()) {
      return Annotate(members.status(), "failed to fetch endpoints from etcd cluster member list");
    }
    endpoints = kv::client::ClientEndpoints(*members, context.tls());
    if (!endpoints.ok()) return endpoints.status();
    if (endpoints->empty()) return absl::NotFoundError("no member has published a client URL");
  }
  return std::make_unique<kv::client::Client>(*std::move(endpoints), context.channel_options());
}

EndpointSearch FindEndpoint(CommandContext& context, bool (*wanted)(const pb::StatusResponse& status)) {
  kv::client::Client& client = context.client();
  std::vector<std::size_t> left(client.endpoints().size());
  std::iota(left.begin(), left.end(), 0);
  kv::client::CallOptions quick = context.call_options();
  quick.timeout = std::min(quick.timeout, std::chrono::milliseconds(500));
  EndpointSearch search;
  const auto query_remaining = [&](const kv::client::CallOptions& options) {
    search.failure = absl::OkStatus();
    for (const std::size_t endpoint : std::exchange(left, {})) {
      const absl::StatusOr<pb::StatusResponse> status = client.maintenance().Status(endpoint, options);
      if (!status.ok()) {
        search.failure = status.status();
        left.push_back(endpoint);
      } else if (wanted(*status)) {
        search.found = RespondingEndpoint{.endpoint = endpoint, .status = *status};
        return;
      } else if (!search.other.has_value() ||
                 status->raftappliedindex() > search.other->status.raftappliedindex()) {
        search.other = RespondingEndpoint{.endpoint = endpoint, .status = *status};
      }
    }
  };
  if (left.size() > 1) query_remaining(quick);
  if (!search.found.has_value()) query_remaining(context.call_options());
  return search;
}

void ForEachEndpoint(kv::client::Client& client, const std::function<void(std::size_t endpoint)>& call) {
  std::vector<Thread> threads;
  for (std::size_t i = 0; i < client.endpoints().size(); ++i)
    threads.emplace_back("ctl-endpoint", [&call, i] { call(i); });
  for (Thread& thread : threads) thread.Stop();
}

}  // namespace cairn::ctl

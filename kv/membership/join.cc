#include "kv/membership/join.h"

#include <fmt/format.h>

#include <chrono>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "cairn/member_changes.pb.h"
#include "kv/membership/peer_caller.h"
#include "kv/model/cluster_version.h"
#include "kv/store/schema/schema.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/join_text.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

using std::chrono::steady_clock;

// A peer may not yet have applied the change that added this member.
constexpr std::chrono::seconds kJoinTimeout{10};
constexpr std::chrono::seconds kJoinCallTimeout{2};
constexpr std::chrono::milliseconds kJoinRetryInterval{200};

std::vector<std::string> OtherPeerUrls(const Settings& settings) {
  std::vector<std::string> urls;
  for (const ClusterEntry& entry : settings.initial_cluster) {
    if (entry.name != settings.name) urls.insert(urls.end(), entry.urls.begin(), entry.urls.end());
  }
  return urls;
}

absl::StatusOr<Bootstrap> RequestJoin(const std::string& peer_url, const Settings& settings,
                                      const raft::TlsCredentialsFor& tls) {
  kv::v1::JoinRequest request;
  for (const std::string& own : settings.advertise_peer_urls) request.add_peer_urls(own);
  request.set_supported_cluster_version(kSupportedClusterVersion);
  const auto reply = PeerCaller(tls).Call<v1::JoinReply>(
      peer_url,
      {.path = "/cairn.kv.v1.MemberChanges/Join",
       .message = request,
       .timeout = std::max<std::chrono::milliseconds>(kJoinCallTimeout, 2 * settings.election_timeout)});
  if (!reply.ok()) return Annotate(reply.status(), peer_url + " responded");
  absl::StatusOr<Members> genesis = schema::DecodeMembers(reply->genesis());
  if (!genesis.ok()) return Annotate(genesis.status(), fmt::format("the response of {}", peer_url));
  return Bootstrap{.cluster = raft::ClusterId{reply->cluster()},
                   .self = raft::NodeId{reply->member()},
                   .members = *std::move(genesis)};
}

}  // namespace

absl::StatusOr<Bootstrap> JoinCluster(const Settings& settings, const raft::TlsCredentialsFor& tls) {
  const std::vector<std::string> others = OtherPeerUrls(settings);
  if (others.empty()) {
    return absl::InvalidArgumentError(
        "--initial-cluster-state is 'existing', and there is no data: --initial-cluster has to name members "
        "of the cluster that this one joins, beside itself ('cairnctl member add' prints it)");
  }
  LogInfo("requesting this member's ID from the cluster", {{"peers", JoinText(others, ",")}});
  const steady_clock::time_point deadline = steady_clock::now() + kJoinTimeout;
  absl::Status last;
  while (true) {
    for (const std::string& url : others) {
      absl::StatusOr<Bootstrap> response = RequestJoin(url, settings, tls);
      if (response.ok() || absl::IsFailedPrecondition(response.status())) return response;
      // NotFound is more informative than a connection error.
      if (!absl::IsNotFound(last)) last = response.status();
    }
    if (steady_clock::now() >= deadline) return last;
    std::this_thread::sleep_for(kJoinRetryInterval);
  }
}

}  // namespace cairn::kv

#include "kv/feature/etcd/swap/peers.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <random>
#include <utility>

#include "kv/feature/etcd/swap/compared_data.h"
#include "kv/feature/etcd/swap/etcd_log.h"
#include "kv/feature/recovery/objects/s3/http_client.h"
#include "kv/feature/repair/offline/peer_client.h"
#include "kv/feature/repair/protocol/procedure.h"
#include "kv/feature/repair/protocol/repair_procedure.h"
#include "kv/membership/membership_monitor.h"
#include "kv/membership/peer_caller.h"
#include "kv/store/directory/disk_store_directory.h"
#include "kv/store/schema/schema.h"
#include "raft/base/join_text.h"
#include "raft/base/status.h"

namespace cairn::kv::etcd::swap {
namespace {

// The quorum may need a member whose removal is in the last entries.
absl::Status CheckKnownCaller(const Members& members, const v1::RepairRequest& request) {
  const raft::NodeId caller{request.member()};
  if (members.Find(caller) != nullptr || members.WasRemoved(caller)) return absl::OkStatus();
  return absl::PermissionDeniedError("it does not know this member");
}

}  // namespace

void PeerServer::Publish(const State& state) {
  const absl::MutexLock lock(&mu_);
  state_ = state;
}

void PeerServer::Offer(std::unique_ptr<KvDatabase> store) {
  const absl::MutexLock lock(&store_mu_);
  snapshots_.emplace(self_.member, repair::kChunkBytes);
  store_ = std::move(store);
}

std::map<std::uint64_t, State> PeerServer::TakeReceived() {
  const absl::MutexLock lock(&mu_);
  return std::exchange(received_, {});
}

absl::Status PeerServer::Start(const SwapEnvironment& environment) {
  // Supervisors take this code for a process with data that they cannot compare.
  CAIRN_ASSIGN_OR_RETURN(
      service_, environment.ports.ServePeers<v1::RepairRequest>(
                    kRepairPath, std::bind_front(&PeerServer::Serve, this), absl::UnimplementedError("")));
  return absl::OkStatus();
}

repair::Response PeerServer::Serve(const v1::RepairRequest& request) {
  if (request.cluster() != self_.cluster.value())
    return absl::PermissionDeniedError("it belongs to another cluster");
  if (request.has_conversion()) {
    const absl::MutexLock lock(&mu_);
    if (received_.size() < kMaxPeers) received_[request.conversion().member()] = request.conversion();
    v1::RepairResponse response;
    response.mutable_header()->set_member_id(self_.member.value());
    *response.mutable_conversion() = state_;
    return response;
  }
  if (request.has_comparison()) return ServeComparison(request);
  const absl::MutexLock lock(&store_mu_);
  if (store_ == nullptr || !snapshots_ || (!request.has_snapshot() && !request.has_chunk()))
    return absl::UnavailableError("it is converting etcd's files");
  CAIRN_RETURN_IF_ERROR(CheckKnownCaller(*store_->members(), request));
  return snapshots_->Serve(request, store_->state_machine());
}

absl::StatusOr<v1::ComparisonResponse> PeerServer::ListOfferedItems(const std::string& after) {
  const absl::MutexLock lock(&store_mu_);
  if (store_ == nullptr) return absl::UnavailableError("it is converting etcd's files");
  return ListItems(*store_, after);
}

repair::Response PeerServer::ServeComparison(const v1::RepairRequest& request) {
  CAIRN_RETURN_IF_ERROR(CheckKnownCaller(etcd_.members, request));
  v1::RepairResponse response;
  response.mutable_header()->set_member_id(self_.member.value());
  v1::ComparisonResponse& page = *response.mutable_comparison();
  if (request.comparison().has_items_after()) {
    CAIRN_ASSIGN_OR_RETURN(page, ListOfferedItems(request.comparison().items_after()));
  } else {
    CAIRN_ASSIGN_OR_RETURN(page, ReadLogPage(etcd_.log, request.comparison()));
    page.set_members(schema::EncodeMembers(etcd_.members));
  }
  return response;
}

namespace {

class ReportedFetch final : public repair::Procedure {
 public:
  ReportedFetch(repair::SnapshotFetch& fetch, const Progress& progress)
      : fetch_(fetch), progress_(progress) {}

  absl::StatusOr<repair::RepairCall> Step(std::span<const repair::Response> responses) override {
    CAIRN_RETURN_IF_ERROR(progress_("copying", fetch_.received_bytes(), fetch_.total_bytes()));
    return fetch_.Step(responses);
  }

 private:
  repair::SnapshotFetch& fetch_;
  const Progress& progress_;
};

// Whether an etcd member of `cluster` responds at `peer_url`. `source` may be null.
bool EtcdRespondsAt(const std::string& peer_url, std::uint64_t cluster,
                    const tls::CredentialsSource* source) {
  const absl::StatusOr<raft::PeerUrl> url = raft::ParsePeerUrl(peer_url);
  if (!url.ok()) return false;
  const tls::KeyPair own = source != nullptr ? source->current()->outbound() : tls::KeyPair();
  recovery::s3::HttpClientRequest request;
  request.url = fmt::format("{}://{}/members", url->tls ? "https" : "http",
                            url->path.empty() ? url->host_and_port() : url->host);
  request.headers["Host"] = "localhost";
  request.use_proxy = false;
  request.probe =
      recovery::s3::HttpProbe{.unix_socket = url->path, .cert_pem = own.certificate, .key_pem = own.key};
  auto response = recovery::s3::HttpClient(absl::Seconds(2)).Send(request);
  return response.ok() && response->headers["x-etcd-cluster-id"] == fmt::format("{:x}", cluster);
}

}  // namespace

// A member that was behind may not know the current members or their URLs.
void SwapPeers::Learn(const State& state) {
  for (const State::Peer& peer : state.peers()) {
    for (const std::string& url : peer.urls()) {
      if (peer.id() != self_.member.value() && peers_.size() < kMaxPeers)
        peers_.try_emplace(url, Peer{.id = peer.id(), .name = peer.name()});
    }
  }
}

v1::RepairRequest SwapPeers::NewRequest() const {
  v1::RepairRequest request;
  request.set_cluster(self_.cluster.value());
  request.set_member(self_.member.value());
  request.set_incarnation(self_.incarnation.value());
  return request;
}

void SwapPeers::CallAll(const State& own) {
  v1::RepairRequest request = NewRequest();
  *request.mutable_conversion() = own;
  std::set<std::string> urls;
  for (const auto& [url, peer] : peers_) urls.insert(url);
  PeerCaller caller(environment_.ports.tls().outbound());
  for (const auto& [url, result] : caller.CallAll<v1::RepairResponse>(
           urls, {.path = kRepairPath, .message = request, .timeout = std::chrono::seconds(3)})) {
    Peer& peer = peers_[url];
    const v1::RepairResponse response = result.value_or(v1::RepairResponse());
    if (!response.has_header()) {
      peer.response = absl::UnavailableError(result.status().message());
    } else if (!response.has_conversion() && !response.removed() && response.index() == 0) {
      peer.response = absl::UnavailableError("it was started without etcd's data");
    } else {
      peer.id = response.header().member_id();
      peer.response = response;
    }
  }
}

absl::StatusOr<SwapPeers::Poll> SwapPeers::Exchange(const State& own, PeerServer& server) {
  Learn(own);
  CallAll(own);
  Poll poll;
  for (const auto& [url, peer] : peers_) {
    if (!peer.response.ok()) {
      if (!EtcdRespondsAt(url, self_.cluster.value(), environment_.ports.tls().peer().get())) continue;
      return absl::FailedPreconditionError(
          fmt::format("etcd is still running as member {} ({:x}) at {}; stop all of etcd's members, then "
                      "start cairnd again",
                      peer.name, peer.id, url));
    }
    if (peer.response->removed())
      return RemovalError(fmt::format("{} reports that this member was removed", url));
    if (peer.response->has_conversion()) {
      poll.converting.push_back(peer.response->conversion());
    } else {
      poll.running.push_back(peer.id);
    }
  }
  for (auto& [id, state] : server.TakeReceived()) poll.converting.push_back(std::move(state));
  std::erase_if(poll.converting, [&](const State& state) { return state.member() == own.member(); });
  for (const State& state : poll.converting) Learn(state);
  std::random_device random;
  std::ranges::shuffle(poll.converting, random);
  std::ranges::shuffle(poll.running, random);
  return poll;
}

std::string SwapPeers::DescribeMissing() const {
  std::vector<std::string> missing;
  for (const auto& [url, peer] : peers_) {
    if (!peer.response.ok())
      missing.push_back(
          fmt::format("{} ({:x}) at {}: {}", peer.name, peer.id, url, MessageOf(peer.response.status())));
  }
  return JoinText(missing, "; ");
}

absl::StatusOr<std::string> SwapPeers::UrlOf(std::uint64_t member) const {
  const auto peer = std::ranges::find_if(
      peers_, [&](const auto& each) { return each.second.id == member && each.second.response.ok(); });
  if (peer == peers_.end()) return absl::UnavailableError("it does not respond at its peer URLs");
  return peer->first;
}

absl::StatusOr<SwapPeers::Connection> SwapPeers::Connect(std::uint64_t member) const {
  CAIRN_ASSIGN_OR_RETURN(const std::string url, UrlOf(member));
  return Connection(
      [this, member, url, caller = std::make_shared<PeerCaller>(environment_.ports.tls().outbound())](
          const v1::ComparisonRequest& subject) -> absl::StatusOr<v1::ComparisonResponse> {
        v1::RepairRequest request = NewRequest();
        *request.mutable_comparison() = subject;
        auto response = caller->Call<v1::RepairResponse>(
            url, {.path = kRepairPath, .message = request, .timeout = std::chrono::seconds(10)});
        if (!response.ok()) return absl::UnavailableError(response.status().message());
        if (response->header().member_id() != member)
          return absl::UnavailableError("another member responds there");
        return std::move(*response->mutable_comparison());
      });
}

absl::Status SwapPeers::CopyStore(std::uint64_t member, const std::string& directory,
                                  const Progress& progress) const {
  DiskStoreDirectory target(directory, environment_.database.store);
  CAIRN_RETURN_IF_ERROR(target.OpenForRepair());
  repair::RepairSource source;
  CAIRN_ASSIGN_OR_RETURN(source.url, UrlOf(member));
  raft::EntryId reached;
  repair::SnapshotFetch fetch(source, target, environment_.database.store, reached);
  ReportedFetch reported(fetch, progress);
  return repair::RunOnPeers(reported, self_, environment_.ports.tls().outbound());
}

}  // namespace cairn::kv::etcd::swap

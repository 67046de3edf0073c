#include "kv/etcd/swap/peer_server.h"

#include <chrono>
#include <utility>

#include "kv/etcd/swap/compared_data.h"
#include "kv/etcd/swap/log_transfer.h"
#include "kv/integrity/repair/procedure.h"
#include "kv/store/schema/schema.h"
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
  return server_.Start<v1::RepairRequest>(environment.peer_listener, repair::kRepairPath,
                                          std::bind_front(&PeerServer::Serve, this));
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

}  // namespace cairn::kv::etcd::swap

#include "jepsen/run/followed_etcd.h"

#include <fmt/format.h>
#include <grpcpp/client_context.h>

#include <chrono>
#include <memory>

#include "cairn/follow.grpc.pb.h"
#include "jepsen/cluster/ports.h"
#include "jepsen/workload/load_client.h"
#include "raft/base/status.h"

namespace cairn::jepsen {

absl::Status FollowedEtcd::Start(const ClusterOptions& options) {
  CAIRN_ASSIGN_OR_RETURN(cluster_, TortureCluster::Create(options));
  CAIRN_ASSIGN_OR_RETURN(const std::vector<std::uint16_t> ports, FreePorts(options.nodes));
  proxies_ = std::make_unique<Network>(options.nodes, options.seed);
  for (std::size_t node = 0; node < options.nodes; ++node) {
    const NodeConfig& config = cluster_->node(node).config();
    CAIRN_RETURN_IF_ERROR(proxies_->Open(node, ports[node], config.client_port));
    proxy_urls_.push_back(config.url(ports[node]));
  }
  proxies_->Start();
  return cluster_->StartAll();
}

void FollowedEtcd::SetLinks(const LinkRules& rules) {
  for (std::size_t node = 0; node < cluster_->size(); ++node) {
    proxies_->SetLink(proxies_->unknown_dialer(), node, rules);
    proxies_->SetLink(node, proxies_->unknown_dialer(), rules);
  }
}

absl::Status FollowedEtcd::CompactNewWrites(Recorder& recorder) {
  constexpr std::int64_t kNewRevisions = 10;
  kv::client::pb::CompactionRequest request;
  CAIRN_RETURN_IF_ERROR(cluster_->Retry([&]() -> absl::Status {
    kv::client::pb::RangeRequest read;
    read.set_key("any");
    CAIRN_ASSIGN_OR_RETURN(const kv::client::pb::RangeResponse latest, cluster_->client().kv().Get(read));
    if (request.revision() == 0) request.set_revision(latest.header().revision() + kNewRevisions);
    return latest.header().revision() >= request.revision() ? absl::OkStatus()
                                                            : absl::UnavailableError("nobody writes to etcd");
  }));
  Recorder part(recorder, "watch");
  LoadClient client({.endpoints = cluster_->endpoints(), .prefix = "", .recorder = &part}, 0);
  return cluster_->Retry([&] {
    const absl::Status status =
        client.Invoke(Effect::kWrite, "compact", {{"at", request.revision()}},
                      [&](Operation&) { return client.client().kv().Compact(request).status(); });
    return absl::IsOutOfRange(status) ? absl::OkStatus() : status;  // An earlier attempt took effect.
  });
}

absl::Status FollowedEtcd::TryWrite(std::size_t node) {
  return cluster_->TryWrite(node, {.timeout = std::chrono::seconds(1)});
}

absl::Status FollowedEtcd::WaitWritable() {
  for (std::size_t node = 0; node < cluster_->size(); ++node) {
    CAIRN_RETURN_IF_ERROR(Annotate(cluster_->Retry([&] { return TryWrite(node); }), "etcd rejects writes"));
  }
  return absl::OkStatus();
}

absl::Status FollowedEtcd::CheckFenced() {
  for (std::size_t node = 0; node < cluster_->size(); ++node) {
    absl::Status written;
    CAIRN_RETURN_IF_ERROR(cluster_->Retry([&] {
      written = TryWrite(node);
      return absl::IsDataLoss(written) ? absl::OkStatus() : written;
    }));
    if (written.ok()) {
      return absl::InternalError(
          fmt::format("{} accepts writes after the cut-over", cluster_->node(node).config().name));
    }
  }
  return absl::OkStatus();
}

namespace {

constexpr std::chrono::seconds kCutoverCallTimeout{5};
constexpr std::chrono::milliseconds kCutoverCallInterval{100};

}  // namespace

CutoverRequest::State CutoverRequest::state() const {
  const absl::MutexLock lock(&mu_);
  return state_;
}

void CutoverRequest::Loop(std::size_t node, const std::stop_token& stop) {
  const auto finished = [&] { return stop.stop_requested() || interrupted || state().ended; };
  while (!finished()) {
    if (!Ask(node % cluster_.size(), stop)) ++node;
    PollUntil(kCutoverCallInterval, finished);
  }
}

bool CutoverRequest::Ask(std::size_t node, const std::stop_token& stop) {
  using Stub = v1::Migration::Stub;
  Stub stub(cluster_.client().endpoints().channel(node));
  v1::MigrationStatus response;
  v1::MigrationRequest request;
  request.set_ignore_writers(true);  // Some clients write at etcd on purpose, to test the fence.
  const auto call = [&](auto method) {
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + kCutoverCallTimeout);
    const std::stop_callback cancel(stop, [&] { context.TryCancel(); });
    return (stub.*method)(&context, request, &response);
  };
  const grpc::Status status = call(kind_ == Kind::kAbort ? &Stub::Abort : &Stub::Cutover);
  const bool too_late = kind_ == Kind::kAbort &&
                        status.error_code() == grpc::StatusCode::FAILED_PRECONDITION &&
                        call(&Stub::Status).ok() && response.phase() >= v1::MigrationStatus::FINISHING;
  const absl::MutexLock lock(&mu_);
  if (!status.ok() && !too_late) {
    state_.last_response = status.error_message();
    return false;
  }
  response.clear_header();
  const bool complete = response.phase() == v1::MigrationStatus::COMPLETE;
  state_ = {
      .accepted = true,
      .ended = complete || (kind_ == Kind::kAbort && response.phase() == v1::MigrationStatus::FOLLOWING),
      .complete = complete,
      .last_response = response.ShortDebugString()};
  return true;
}

}  // namespace cairn::jepsen

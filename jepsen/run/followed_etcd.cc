#include "jepsen/run/followed_etcd.h"

#include <fmt/format.h>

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
  kv::client::pb::DeleteRangeRequest request;
  request.set_key("fence-probe");
  return cluster_->client()
      .caller()
      .Call(kv::client::CallKind::kWrite, {.timeout = std::chrono::seconds(1)}, node, request,
            &kv::client::pb::KV::Stub::DeleteRange)
      .status();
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

}  // namespace cairn::jepsen

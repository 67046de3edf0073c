#include "kv/assembly/node_conversion.h"

#include "kv/assembly/preflight/preflight.h"
#include "kv/feature/etcd/swap/conversion.h"
#include "kv/node/node_options.h"
#include "raft/base/status.h"

namespace cairn::kv::assembly {

absl::Status ConvertEtcdDirectory(Settings& settings, const node::Resources& resources,
                                  const std::function<void()>& on_conversion) {
  node::NodeTls tls;
  const auto open_environment = [&]() -> absl::StatusOr<etcd::swap::SwapEnvironment> {
    on_conversion();
    CAIRN_RETURN_IF_ERROR(CheckBeforeSwap(settings, Ports::kFree));
    CAIRN_ASSIGN_OR_RETURN(tls, node::NodeTls::Open(settings));
    return etcd::swap::SwapEnvironment{
        .api = node::ListeningApiOptionsOf(settings, resources, tls),
        .database = node::DatabaseOptionsOf(settings, resources),
        .peer_tls = tls.peer(),
        .peer_credentials = tls.outbound(),
        .reload_tls = [&tls] { static_cast<void>(tls.Step(std::chrono::steady_clock::now())); },
        .peer_listener = node::PeerListenerOf(settings.listen_peer_urls, tls.peer())};
  };
  CAIRN_ASSIGN_OR_RETURN(settings.log_directory, etcd::swap::PrepareDirectory(settings, open_environment));
  return absl::OkStatus();
}

}  // namespace cairn::kv::assembly

#pragma once

#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/api/admin/metric_families.h"
#include "kv/api/peer/offline_server.h"
#include "kv/api/port/http/http_server.h"
#include "kv/api/port/net/acceptor.h"
#include "kv/config/settings.h"
#include "kv/node/node_tls.h"
#include "raft/base/status.h"

namespace cairn::kv::node {

// What the ports respond while no Node serves them. The texts are literals.
struct Absence {
  // The probes that succeed, so that they do not end the process. Each value includes those before it.
  enum class Passes : std::uint8_t {
    kLivez,
    kLiveness,  // /health of the kubelet, or with serializable=true, which older manifests for etcd probe.
    kKubelet,   // The kubelet's /readyz.
  };

  std::string_view problem;  // For the other HTTP requests, which get 503.
  Passes passes = Passes::kLivez;
  std::string_view to_peers;  // With Unavailable, so that followers replace a leader at once.
};

// The TLS files and the listening sockets of a process. Each is opened when it is first needed, and then
// lasts through all phases. A Node serves the sockets after HandOver(). At other times this class responds to
// probes, and turns gRPC clients away so that they use another member. For the main thread.
class Ports {
 public:
  struct Listeners {
    std::vector<ListenAddress> clients;
    std::vector<ListenAddress> probes;
    api::Acceptor::Options peers;
  };

  // Serves one method on the peer port. Its destructor waits for the calls in flight.
  class PeerService {
   public:
    explicit PeerService(Ports& ports) : ports_(ports) {}
    ~PeerService() { ports_.RejectPeers(); }
    PeerService(const PeerService&) = delete;
    PeerService& operator=(const PeerService&) = delete;

   private:
    Ports& ports_;
  };

  explicit Ports(const Settings& settings) : settings_(settings) {}

  // May write self-signed certificates into the data directory, also again after a restore has removed them.
  absl::Status OpenTls();
  [[nodiscard]] NodeTls& tls() { return tls_; }
  void ReloadTls();  // For a phase that waits; a Node does that itself.

  // Sets the responses. If the sockets are open, starts responding, even beside a Node that is about to stop.
  void Announce(const Absence& absence);
  // These two add to the responses until the next Announce(). `add` runs on another thread.
  void SetDetail(std::string detail);
  void SetMetrics(std::function<void(api::MetricFamilies&)> add);

  // Opens TLS and the sockets. If only the peer port is taken, probes are served all the same.
  absl::Status Open();
  void OpenOrWarn();  // For a phase that can do without them.

  // `serve` is as for OfflinePeerServer::Start(). Other calls get `others`. REQUIRES: OpenTls() has
  // succeeded.
  template <class Request, class Serve>
  absl::StatusOr<std::unique_ptr<PeerService>> ServePeers(const char* path, Serve serve,
                                                          absl::Status others) {
    auto service = std::make_unique<PeerService>(*this);
    peers_.emplace().RejectOtherCallsWith(std::move(others));
    CAIRN_RETURN_IF_ERROR(peers_->Start<Request>(listeners_.peers, path, std::move(serve)));
    return service;
  }

  // Opens the sockets, and leaves them to a Node.
  absl::StatusOr<Listeners> HandOver();
  // A socket then closes as soon as no Node serves it.
  void Close();

 private:
  absl::Status Bind();
  void StartResponding();
  void StopResponding();
  void RejectPeers();
  [[nodiscard]] api::HttpResponse Respond(const api::HttpRequest& request);

  const Settings& settings_;
  NodeTls tls_;
  bool has_tls_ = false;
  Listeners listeners_;
  api::ListeningSockets client_sockets_;  // Those of the probes too.
  api::ListeningSockets peer_sockets_;

  absl::Mutex mu_;
  Absence absence_ ABSL_GUARDED_BY(mu_);
  std::string detail_ ABSL_GUARDED_BY(mu_);
  std::function<void(api::MetricFamilies&)> add_metrics_ ABSL_GUARDED_BY(mu_);

  std::optional<api::HttpServer> http_;
  std::unique_ptr<api::Acceptor> acceptor_;  // It passes connections to `http_`.
  std::optional<api::OfflinePeerServer> peers_;
};

}  // namespace cairn::kv::node

#pragma once

#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>
#include <grpc/grpc.h>
#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/grpcpp.h>

#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "kv/api/backend/backend.h"
#include "kv/api/net/acceptor.h"
#include "kv/api/rpc/generic_call.h"
#include "kv/api/rpc/hot_call.h"
#include "kv/api/rpc/poller.h"
#include "raft/base/unique_fd.h"

namespace cairn::kv::api {

// The gRPC side of the client port: a server on completion queues with few polling threads, fed with
// connections that the acceptor has taken.
class CqServer {
 public:
  struct Services {
    std::vector<HotService::Entry> hot;
    GenericService::MakeDriver make_driver;
  };

  // Serves from now on. Internal error if gRPC refuses to start.
  static absl::StatusOr<std::unique_ptr<CqServer>> Start(Backend& backend, Services services);

  // Waits for the calls that somebody else still has to answer. REQUIRES: shut down, if it was started.
  ~CqServer();

  // Takes over a connection whose first bytes were read already. Thread-safe until Shutdown().
  void AddConnection(UniqueFd socket, const std::string& first_bytes);

  // That of one of the pollers.
  [[nodiscard]] grpc::CompletionQueue& queue() { return pollers_.front()->queue(); }

  // Ends all streams with Unavailable. REQUIRES: Backend::draining, which refuses later ones.
  void EndStreams();

  // Tells every client to go elsewhere with what it asks next, and takes no more calls. What was asked is
  // answered. `ports` are those of the connections.
  void SayGoodbye(const std::vector<std::uint16_t>& ports, std::chrono::steady_clock::time_point deadline);

  // Gives answers that are on their way a moment to leave, then closes all connections. REQUIRES: no
  // AddConnection() at the same time or later.
  void Shutdown(Acceptor& listeners);

 private:
  CqServer(Backend& backend, Services services);
  absl::Status Build();
  bool HasConnections();
  void LetAnswersGo(const std::vector<std::uint16_t>& ports);
  [[nodiscard]] int PollerCount() const;

  Backend& backend_;
  HotService hot_service_;
  GenericService generic_service_;
  std::unique_ptr<grpc::experimental::ExternalConnectionAcceptor> acceptor_;
  std::vector<std::unique_ptr<Poller>> pollers_;
  std::vector<std::unique_ptr<HotCallPool>> pools_;
  std::unique_ptr<grpc::Server> server_;      // Destroyed before the queues it uses.
  grpc_completion_queue* goodbye_ = nullptr;  // Once it has been said: hears when all connections are closed.
  bool shut_down_ = false;
  absl::Mutex mu_;
  std::map<int, std::uint64_t> inodes_ ABSL_GUARDED_BY(mu_);  // By descriptor, of the sockets given to gRPC.
};

}  // namespace cairn::kv::api

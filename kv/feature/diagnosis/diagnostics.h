#pragma once

#include <absl/synchronization/mutex.h>

#include <chrono>
#include <memory>

#include "cairn/diagnosis.pb.h"
#include "kv/api/rpc/unary_call.h"
#include "kv/feature/diagnosis/checks/history.h"
#include "kv/feature/diagnosis/prefix_sizes.h"
#include "kv/node/parts/part.h"
#include "raft/transport/options.h"

namespace cairn::kv::diagnosis {

// Serves Diagnose on the client port and the peer port. Thread-safe. The backend must outlive it.
class Diagnostics {
 public:
  Diagnostics(const node::PartContext& member, api::Backend& backend);

  // To be called several times a second: samples the counters.
  void Step(std::chrono::steady_clock::time_point now);

  // Blocks for some seconds, so a client's call runs it on client_worker().
  absl::StatusOr<cairn::v1::DiagnoseResponse> Collect(const Principal& client, bool ask_peers);
  [[nodiscard]] api::BlockingPool& client_worker() { return client_worker_; }

  api::Task Serve(api::UnaryCall& call);
  void ServePeer(raft::UnaryRequest request);  // Does not block.

  // Waits for peers' calls in flight and rejects later ones. To be called before the transport stops.
  void Stop();

 private:
  struct LiveEstimate {
    std::int64_t bytes = 0;
    std::uint64_t keys = 0;
    std::chrono::steady_clock::time_point expires = {};
  };

  std::int64_t LiveBytes();
  [[nodiscard]] bool IsOnCall(const Principal& client) const;
  absl::StatusOr<cairn::v1::DiagnoseResponse> CollectForPeer(const raft::UnaryRequest& call);

  const node::PartContext& member_;
  const raft::TlsCredentialsFor peer_credentials_ = member_.tls.outbound();
  api::Backend& backend_;
  const cairn::v1::MemberDetails listeners_;
  absl::Mutex mu_;
  CounterHistory history_ ABSL_GUARDED_BY(mu_);
  std::chrono::steady_clock::time_point next_sample_ ABSL_GUARDED_BY(mu_);
  LiveEstimate live_ ABSL_GUARDED_BY(mu_);
  SizeScan sizes_{backend_};
  // Two workers, since the jobs of clients wait for those of peers.
  std::unique_ptr<api::BlockingPool> peer_worker_ ABSL_GUARDED_BY(mu_) =
      std::make_unique<api::BlockingPool>(16, 8);
  api::BlockingPool client_worker_{16, 4};
};

class DiagnosisPart final : public node::Part {
 public:
  explicit DiagnosisPart(const node::PartContext& member) : member_(member) {}

  void Register(api::Backend& backend) override;
  absl::Status Step(const Tick& tick) override;
  void Stop(Stage stage, bool graceful) override;

  [[nodiscard]] Diagnostics& diagnostics() const { return *diagnostics_; }  // While a port is open.

 private:
  const node::PartContext& member_;
  Diagnostics* diagnostics_ = nullptr;  // The handlers own it, since it must not outlive the Backend.
};

}  // namespace cairn::kv::diagnosis

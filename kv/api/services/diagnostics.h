#pragma once

#include <absl/synchronization/mutex.h>

#include <chrono>
#include <memory>

#include "cairn/diagnosis.pb.h"
#include "kv/api/rpc/unary_call.h"
#include "kv/api/services/sizes/prefix_sizes.h"
#include "kv/feature/diagnosis/checks/history.h"
#include "raft/transport/options.h"

namespace cairn::kv::api {

inline constexpr char kDiagnosePath[] = "/cairn.v1.Diagnosis/Diagnose";

Task ServeSlowRequests(UnaryCall& call);

// Serves Diagnose on the client port and the peer port. Thread-safe. The backend must outlive it.
class Diagnostics {
 public:
  explicit Diagnostics(Backend& backend);

  // To be called several times a second: samples the counters.
  void Step(std::chrono::steady_clock::time_point now);

  static Task Serve(UnaryCall& call);
  // Aborted if a client has recently written at the etcd that this cluster follows. Does not respond.
  static Task CheckNoDirectWrites(UnaryCall& call);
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
  absl::StatusOr<cairn::v1::DiagnoseResponse> Collect(const Principal& client, bool ask_peers);
  [[nodiscard]] bool IsOnCall(const Principal& client) const;
  absl::StatusOr<cairn::v1::DiagnoseResponse> CollectForPeer(const raft::UnaryRequest& call);

  Backend& backend_;
  const cairn::v1::MemberDetails listeners_;
  absl::Mutex mu_;
  diagnosis::CounterHistory history_ ABSL_GUARDED_BY(mu_);
  std::chrono::steady_clock::time_point next_sample_ ABSL_GUARDED_BY(mu_);
  LiveEstimate live_ ABSL_GUARDED_BY(mu_);
  SizeScan sizes_{backend_};
  // Two workers, since the jobs of clients wait for those of peers.
  std::unique_ptr<BlockingPool> peer_worker_ ABSL_GUARDED_BY(mu_) = std::make_unique<BlockingPool>(16, 8);
  BlockingPool client_worker_{16, 4};
};

}  // namespace cairn::kv::api

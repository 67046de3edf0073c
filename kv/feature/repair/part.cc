#include "kv/feature/repair/part.h"

#include <absl/synchronization/mutex.h>

#include <chrono>
#include <functional>
#include <utility>

#include "kv/api/rpc/peer_call.h"
#include "kv/feature/repair/offline/peer_client.h"
#include "kv/feature/repair/offline/report.h"
#include "kv/feature/repair/protocol/service.h"

namespace cairn::kv::repair {
namespace {

class RepairPart final : public node::Part {
 public:
  RepairPart(const node::PartContext& member, const RepairHistory& history, std::optional<Damage>& repairable)
      : member_(member), history_(history), repairable_(repairable) {}

  // The service checks the caller's incarnation, as a Raft stream does.
  void Register(api::Backend& backend) override {
    backend.methods.Add({.path = kRepairPath,
                         .access = api::AccessLevel::kNothing,
                         .needs = api::Needs::kNone,
                         .peer = [this](const api::Backend& /*backend*/, raft::UnaryRequest request) {
                           Serve(std::move(request));
                         }});
  }

  absl::Status Step(const Tick& tick) override {
    const CorruptionState& state = storage_.corruption_state();
    if (member_.settings.self_repair && state.is_corrupt() && !majority_)
      majority_.emplace(member_.database(), storage_.identity(), history_, member_.tls.outbound(),
                        storage_.lineage());
    if (majority_ && majority_->can_repair())
      repairable_ = DamageOfFinding(state.finding(), storage_.directory().log_path());
    if (tick.now >= next_sweep_ && was_called_) {
      next_sweep_ = tick.now + std::chrono::minutes(1);
      Post([this] { service_.CloseIdleSnapshots(); });
    }
    return absl::OkStatus();
  }

  // Finishes the queued calls and rejects later ones, while the transport still runs.
  void Stop(Stage stage, bool /*graceful*/) override {
    if (stage != Stage::kServing) return;
    majority_.reset();
    std::unique_ptr<api::BlockingPool> worker;  // Joined after the lock is released.
    const absl::MutexLock lock(&mu_);
    worker = std::move(worker_);
  }

  void Describe(cairn::v1::MemberDetails& details) const override {
    DescribeRepairs(history_, member_.CanSelfRepair(), details);
  }

  void AddMetrics(api::MetricFamilies& out) override {
    AddRepairMetrics(history_, /*in_progress=*/false, out);
  }

 private:
  void Serve(raft::UnaryRequest request) {
    constexpr std::size_t kMaxRequestBytes = 4096;
    v1::RepairRequest parsed;
    if (!api::ParsePeerRequest(request, parsed, kMaxRequestBytes)) return;
    was_called_ = true;
    const auto respond = [call = std::make_shared<raft::UnaryRequest>(std::move(request))](
                             const Response& response) { api::RespondToPeer(*call, response); };
    if (!Post([this, parsed, respond] { service_.Serve(parsed, respond); }))
      respond(absl::UnavailableError("it is busy or stopping"));
  }

  bool Post(absl::AnyInvocable<void()> job) {
    const absl::MutexLock lock(&mu_);
    return worker_ != nullptr && worker_->Run(std::move(job));
  }

  const node::PartContext& member_;
  node::NodeStorage& storage_ = member_.storage;
  const RepairHistory& history_;
  std::optional<Damage>& repairable_;
  std::optional<MajorityMonitor> majority_;
  std::chrono::steady_clock::time_point next_sweep_;
  std::atomic<bool> was_called_ = false;
  // Only the worker's thread uses it.
  Service service_{{.cluster = storage_.identity().cluster,
                    .self = member_.self(),
                    .group = member_.replica,
                    .database = member_.database(),
                    .corruption_state = storage_.corruption_state(),
                    .seen_incarnation = std::bind_front(&SeenPeers::IncarnationOf, &storage_.seen_peers()),
                    .read_committed = std::bind_front(&raft::ReplicaRuntime::ReadCommitted, &member_.replica),
                    .lineage = &storage_.lineage()}};
  absl::Mutex mu_;
  std::unique_ptr<api::BlockingPool> worker_ ABSL_GUARDED_BY(mu_) = std::make_unique<api::BlockingPool>(16);
};

}  // namespace

std::unique_ptr<node::Part> MakePart(const node::PartContext& member, const RepairHistory& history,
                                     std::optional<Damage>& repairable) {
  return std::make_unique<RepairPart>(member, history, repairable);
}

}  // namespace cairn::kv::repair

#include "kv/feature/etcd/takeover/takeover.h"

#include "kv/node/node_options.h"
#include "kv/node/parts/parts.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/status.h"

namespace cairn::kv::node {
namespace {

using etcd::takeover::Takeover;

class TakeoverPart final : public Part {
 public:
  TakeoverPart(const PartContext& member, std::unique_ptr<Takeover> takeover)
      : member_(member), takeover_(std::move(takeover)) {}

  void Extend(ApiDependencies& api) override {
    if (!takeover_) return;
    api.follow.upstream = &takeover_->upstream();
    api.metrics.tls_sources = [this, others = api.metrics.tls_sources, etcd = member_.tls.etcd()] {
      auto sources = others();
      if (!HasTakenOver(phase_)) sources.push_back(etcd);
      return sources;
    };
  }
  void Start() override {
    if (takeover_) takeover_->Start();
  }
  absl::Status Step(const Tick& tick) override {
    if (member_.storage.corruption_state().is_corrupt()) return absl::OkStatus();
    if (HasTakenOver(phase_)) member_.tls.CloseEtcd();
    if (takeover_) return takeover_->CheckUsable();
    if (SuspendsExpiry(phase_) && tick.now >= next_warning_) {
      // Not fatal: the cluster may have taken over in entries that this member has yet to apply.
      next_warning_ = tick.now + std::chrono::seconds(10);
      LogWarning("the takeover from etcd is not complete: restart this member with --follow-etcd");
    }
    return absl::OkStatus();
  }
  void Stop(Stage stage, bool /*graceful*/) override {
    if (takeover_ && stage == Stage::kClientsDrained) takeover_->Stop();
  }
  void Describe(cairn::v1::MemberDetails& details) const override {
    if (takeover_) takeover_->Describe(details);
    if (member_.phase() == api::MemberPhase::kNoFlag) details.mutable_takeover()->set_lacks_flag(true);
  }
  void AddMetrics(api::MetricFamilies& out) override { AddMigrationMetrics(phase_, takeover_.get(), out); }

 private:
  const PartContext& member_;
  const std::atomic<FollowPhase>& phase_ = member_.database().follow_phase();
  const std::unique_ptr<Takeover> takeover_;  // Null without --follow-etcd, or if it was complete at start.
  std::chrono::steady_clock::time_point next_warning_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<Part>> MakeTakeover(PartContext& member, RevisionFeed& hub) {
  const Settings& settings = member.settings;
  std::unique_ptr<Takeover> takeover;
  if (settings.follow && member.database().follow_phase() != FollowPhase::kComplete) {
    CAIRN_RETURN_IF_ERROR(member.tls.OpenEtcd(settings));
    const etcd::takeover::Scratch scratch{
        .path = member.storage.directory().store_path() + "/outgoing-etcd",
        .reserve_bytes = DatabaseOptionsOf(settings, member.resources).store.scratch_reserve_bytes};
    CAIRN_ASSIGN_OR_RETURN(takeover, Takeover::Create(settings, member.tls.etcd(), member.replica,
                                                      member.database(), hub, scratch));
    member.database().SetFeed(&takeover->feed());
    member.client_group = &takeover->group();
    member.reaches_etcd = std::bind_front(&Takeover::reaches_etcd, takeover.get());
  }
  return std::make_unique<TakeoverPart>(member, std::move(takeover));
}

}  // namespace cairn::kv::node

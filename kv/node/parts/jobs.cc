#include <fmt/format.h>

#include <atomic>
#include <functional>
#include <utility>

#include "kv/integrity/quarantine.h"
#include "kv/integrity/state_comparison.h"
#include "kv/membership/publisher.h"
#include "kv/model/ctl_command.h"
#include "kv/model/errors.h"
#include "kv/node/node_options.h"
#include "kv/node/parts/parts.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/status.h"

namespace cairn::kv::node {
namespace {

class Jobs final : public Part {
 public:
  Jobs(const PartContext& member, NodeAuth& auth, MemberChanges& member_changes)
      : member_(member), auth_(auth), member_changes_(member_changes) {}

  absl::Status Step(const Tick& tick) override {
    using enum api::Needs;
    member_.jobs.Enter("the comparison of digests");
    state_comparison_.Step(tick.now);
    // The other jobs propose entries based on local state, so a corrupt member skips them.
    if (!quarantine_.CheckIntact()) return absl::OkStatus();
    if (member_.Begins(kNone, "the publication of its name"))
      CAIRN_RETURN_IF_ERROR(Annotate(publisher_.Step(tick.now), "the cluster rejects this member"));
    if (member_.Begins(kAuthority, "the cleanup of permissions"))
      auth_.RevokeEmptyKeyPermissions(database_, as_root_);
    if (member_.Begins(kNone, "the prices of expiring leases")) PriceExpiries(tick.now);
    if (member_.Begins(kData, "the promotion of learners")) member_changes_.PromoteJoiningMembers();
    return absl::OkStatus();
  }

  void Extend(ApiDependencies& api) override {
    api.cluster.confirm_start = std::bind_front(&Jobs::ConfirmStart, this);
  }
  void Describe(cairn::v1::MemberDetails& details) const override {
    details.set_stuck_lease(stuck_lease_);
    details.set_may_found(!member_.settings.joins && !member_.settings.found_before);
  }
  [[nodiscard]] bool IsReady() const override {
    return publisher_.done() || storage_.corruption_state().is_corrupt();
  }
  void Stop(Stage stage, bool /*graceful*/) override {
    if (stage == Stage::kReplicaStopped) quarantine_.PersistFinding();  // Damage may have caused the stop.
  }

 private:
  void ConfirmStart(raft::ReadDone done) {
    // A corrupt member publishes nothing, and has its own rules for what it serves.
    if (storage_.corruption_state().is_corrupt()) return done(absl::OkStatus());
    // A barrier without a leader would count as a failed read in the metrics.
    if (!member_.replica.has_leader()) return done(errors::NoLeader());
    member_.replica.ReadBarrier([this, done = std::move(done)](absl::Status status) mutable {
      if (status.ok() && !publisher_.Recheck()) status = absl::UnavailableError("not yet published");
      done(std::move(status));
    });
  }

  // The applier finds any damage that a price has met.
  void PriceExpiries(std::chrono::steady_clock::time_point now) {
    const auto price = [this](LeaseId id, std::uint64_t budget) {
      return database_.reader().PriceDeletion(id, {.max_bytes = budget}).value_or(0);
    };
    for (const LeaseId id : storage_.expiry_claims().Step(now, price)) {
      expiry_warning_.Log(
          fmt::format("`{}` says how to delete them in parts",
                      CtlCommand(*database_.members(), fmt::format("lease revoke -- {:x}", id.value()))));
      stuck_lease_ = id.value();
      stuck_at_ = now;
    }
    if (now - stuck_at_ > std::chrono::seconds(5)) stuck_lease_ = 0;  // It is priced again each second.
  }

  [[nodiscard]] MemberInfo OwnInfo() const {
    MemberInfo self;
    self.id = member_.self();
    self.name = settings_.name;
    self.client_urls = settings_.advertise_client_urls;
    self.peer_urls = settings_.advertise_peer_urls;
    self.incarnation = storage_.identity().incarnation;
    return self;
  }

  const PartContext& member_;
  const Settings& settings_ = member_.settings;
  NodeStorage& storage_ = member_.storage;
  KvDatabase& database_ = member_.database();
  NodeAuth& auth_;
  MemberChanges& member_changes_;
  RootGroup as_root_{member_.replica, database_};

  StateComparison state_comparison_{
      as_root_,
      storage_.divergence_detector(),
      storage_.corruption_state(),
      {.digest = [this] { return database_.digest(); },
       .alarms = [this] { return database_.alarms(); },
       .is_unconfirmed_copy = [this] { return database_.is_unconfirmed_copy(); }},
      {.self = member_.self()}};
  Quarantine quarantine_{
      storage_.corruption_state(),
      {.directory = storage_.directory().path(),
       .is_only_voter = [this] { return database_.members()->IsOnlyVoter(member_.self()); },
       .can_self_repair = [this] { return member_.CanSelfRepair(); }}};
  Publisher publisher_{member_.replica,
                       as_root_,
                       {.members = [this] { return database_.members(); },
                        .version = [this] { return database_.cluster_version(); }},
                       OwnInfo()};
  std::atomic<std::int64_t> stuck_lease_ = 0;
  std::chrono::steady_clock::time_point stuck_at_;
  LimitedWarning expiry_warning_{
      "a lease cannot expire, because the disks lack the space to delete its keys"};
};

}  // namespace

std::unique_ptr<Part> MakeJobs(const PartContext& member, NodeAuth& auth, MemberChanges& member_changes) {
  return std::make_unique<Jobs>(member, auth, member_changes);
}

}  // namespace cairn::kv::node

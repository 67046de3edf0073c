#include "kv/feature/etcd/takeover/part.h"

#include <algorithm>
#include <filesystem>
#include <string>
#include <vector>

#include "kv/api/services/auth_service.h"
#include "kv/feature/diagnosis/checks/reports.h"
#include "kv/feature/etcd/takeover/forwarded_calls.h"
#include "kv/feature/etcd/takeover/member_phase.h"
#include "kv/feature/etcd/takeover/migration_service.h"
#include "kv/feature/etcd/takeover/takeover.h"
#include "kv/model/ctl_command.h"
#include "kv/node/node_options.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/status.h"

namespace cairn::kv::etcd::takeover {
namespace {

MemberPhase PhaseOf(const node::PartContext& member) {
  KvDatabase& database = member.database();
  const FollowPhase phase = database.follow_phase();
  // Every request calls this, so the rest is read only while it matters.
  const bool loading = phase == FollowPhase::kLoading;
  return MemberPhaseOf(phase, member.settings.follow.has_value(),
                       loading ? database.reader().current_revision() : kFirstRevision,
                       loading ? database.auth()->revision : 0);
}

// Only all members together can tell a write at etcd from a forwarded one. Does not respond.
api::Task CheckNoDirectWrites(api::UnaryCall& call, diagnosis::Diagnostics& diagnostics) {
  const auto job = [&diagnostics,
                    client = call.caller().principal](api::Backend& backend) -> absl::StatusOr<KvResult> {
    CAIRN_ASSIGN_OR_RETURN(const auto cluster, diagnostics.Collect(client, /*ask_peers=*/true));
    const std::vector<Revision> direct = diagnosis::DirectWrites(cluster.members());
    if (direct.empty()) return KvResult();
    return absl::AbortedError(fmt::format(
        "the cut-over cannot start: a client still writes at etcd (recent writes: {}). `{}` shows the key of "
        "the last. Move that client to cairn, or let its writes fail with --ignore-writers",
        direct.size(),
        CtlCommand(*backend.deps.members(), fmt::format("watch --prefix '' --rev {}", direct.back()))));
  };
  co_return co_await call.RunOn(diagnostics.client_worker(), job);
}

// Stands before the handler of a method that ForwardedCalls serves.
struct Relay {
  const std::atomic<FollowPhase>& phase;
  ForwardedCalls& calls;
  diagnosis::Diagnostics& diagnostics;
  api::UnaryHandler local;
};

api::Task ServeThroughEtcd(api::UnaryCall& call, const Relay& relay) {
  const api::Method& method = call.method();
  if (method.name == "Cutover" && relay.phase == FollowPhase::kFollowing) {
    CAIRN_CO_ASSIGN_OR_RETURN(const auto* request, call.Parse<cairn::v1::MigrationRequest>());
    if (!request->ignore_writers())
      CAIRN_CO_RETURN_IF_ERROR(co_await CheckNoDirectWrites(call, relay.diagnostics));
  }
  bool served = false;
  relay.calls.Serve(method, call.caller().principal, call.request_bytes(),
                    [&call, &served](absl::Status status, std::unique_ptr<KvResult> result) {
                      served = result != nullptr;
                      call.waiter().Wake(std::move(status), std::move(result));
                    });
  CAIRN_CO_RETURN_IF_ERROR(co_await call.waiter().Wait());
  if (!served) co_return co_await relay.local(call);
  if (method.name == "Authenticate") co_return co_await api::ServeVerifiedLogin(call);
  if (method.access == api::AccessLevel::kPermission) {  // ForwardedCalls has checked the keys.
    CAIRN_CO_RETURN_IF_ERROR(call.Authorize([](const auth::Rights& /*rights*/) { return true; }));
  }
  co_return call.Respond(call.result());
}

class TakeoverPart final : public node::Part {
 public:
  TakeoverPart(const node::PartContext& member, const diagnosis::DiagnosisPart& diagnosis,
               std::unique_ptr<Takeover> takeover)
      : member_(member), diagnosis_(diagnosis), takeover_(std::move(takeover)) {}

  ~TakeoverPart() override { member_.tls.CloseOther(); }

  void Extend(ApiDependencies& api) override {
    if (!takeover_) return;

    api.metrics.tls_sources = [this, others = api.metrics.tls_sources, etcd = member_.tls.other()] {
      auto sources = others();
      if (!HasTakenOver(phase_)) sources.push_back(etcd);
      return sources;
    };
  }
  void Register(api::Backend& backend) override {
    AddMigrationMethods(backend.methods, member_.database());
    for (api::Method& method : backend.methods.rows()) {
      if (!takeover_ || !ForwardedCalls::Serves(method)) continue;
      Relay relay{.phase = phase_,
                  .calls = takeover_->calls(),
                  .diagnostics = diagnosis_.diagnostics(),
                  .local = std::move(method.unary)};
      method.unary = [relay = std::move(relay)](api::UnaryCall& call) {
        return HasTakenOver(relay.phase) ? relay.local(call) : ServeThroughEtcd(call, relay);
      };
    }
  }

  void Start() override {
    if (takeover_) takeover_->Start();
  }
  absl::Status Step(const Tick& tick) override {
    if (member_.storage.corruption_state().is_corrupt()) return absl::OkStatus();
    if (HasTakenOver(phase_)) member_.tls.CloseOther();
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
    if (PhaseOf(member_) == MemberPhase::kNoFlag) details.mutable_takeover()->set_lacks_flag(true);
  }
  void AddMetrics(api::MetricFamilies& out) override { AddMigrationMetrics(phase_, takeover_.get(), out); }

 private:
  const node::PartContext& member_;
  const diagnosis::DiagnosisPart& diagnosis_;
  const std::atomic<FollowPhase>& phase_ = member_.database().follow_phase();
  const std::unique_ptr<Takeover> takeover_;  // Null without --follow-etcd, or if it was complete at start.
  std::chrono::steady_clock::time_point next_warning_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<node::Part>> MakePart(node::PartContext& member,
                                                     const diagnosis::DiagnosisPart& diagnosis) {
  member.gate = [&member](api::Needs needs) { return CheckOffers(PhaseOf(member), needs); };
  const Settings& settings = member.settings;
  std::unique_ptr<Takeover> takeover;
  if (settings.follow && member.database().follow_phase() != FollowPhase::kComplete) {
    CAIRN_RETURN_IF_ERROR(OpenEtcdTls(settings, member.tls));
    const Scratch scratch{
        .path = member.storage.directory().store_path() + "/outgoing-etcd",
        .reserve_bytes = node::DatabaseOptionsOf(settings, member.resources).store.scratch_reserve_bytes};
    CAIRN_ASSIGN_OR_RETURN(takeover, Takeover::Create(settings, member.tls.other(), member.replica,
                                                      member.database(), member.watchers, scratch));
    member.database().SetFeed(&takeover->feed());
    member.client_group = &takeover->group();
    member.reaches_etcd = std::bind_front(&Takeover::reaches_etcd, takeover.get());
  }
  return std::make_unique<TakeoverPart>(member, diagnosis, std::move(takeover));
}

absl::Status OpenEtcdTls(const Settings& settings, node::NodeTls& tls) {
  const auto uses_tls = [](const std::string& url) {
    return url.starts_with("https:") || url.starts_with("unixs:");
  };
  if (std::ranges::none_of(settings.follow->endpoints, uses_tls)) return absl::OkStatus();
  // The member's TLS versions and cipher suites do not apply, since an older etcd may lack them.
  tls::Policy policy;
  policy.ca_file = settings.follow->ca_file;
  policy.outbound_certificate_file = settings.follow->cert_file;
  policy.outbound_key_file = settings.follow->key_file;
  for (const std::string& path :
       {policy.ca_file, policy.outbound_certificate_file, policy.outbound_key_file}) {
    // A pipe cannot be reloaded, so the takeover reads the files once.
    if (std::error_code error; std::filesystem::is_other(path, error)) return absl::OkStatus();
  }
  return Annotate(tls.OpenOther("etcd", policy), "--follow-etcd");
}

}  // namespace cairn::kv::etcd::takeover

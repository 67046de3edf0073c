#include <fmt/format.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>

#include "cairn/command.pb.h"
#include "kv/auth/change.h"
#include "kv/auth/errors.h"
#include "kv/auth/password.h"
#include "kv/membership/join_credentials.h"
#include "kv/model/errors.h"
#include "kv/node/node_auth.h"
#include "kv/node/parts/parts.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/status.h"
#include "raft/thread/thread.h"

namespace cairn::kv::node {
namespace {

// Rejects clients until authentication is on, and turns it on. Any member does that, not only the leader: a
// rolling restart waits for the first member that has the flag.
//
// Releases up to 0.5.0 ignore Bitnami's variables, so their clusters may have clients without a login. Such a
// variable is therefore dormant until the upgrade is finished. A store that nobody has written to is taken
// for a new cluster's, which must not be open while it waits for its last founder.
class RootPassword final : public Part {
 public:
  struct Options {
    std::string password;
    std::string_view setting;  // Where the password comes from, for messages.
    bool waits_for_upgrade = false;
    bool serves_if_blocked = false;  // While authentication cannot be enabled, as with a member down.
  };

  RootPassword(const PartContext& member, Options options) : member_(member), options_(std::move(options)) {}

  void Extend(ApiDependencies& api) override {
    api.follow.phase = [this] {
      using enum api::MemberPhase;
      const api::MemberPhase phase = member_.phase();
      // Those phases serve no keys either, and have a more useful error.
      if (IsReady() || phase <= kLoading || phase == kNoFlag) return phase;
      return kAwaitsAuth;
    };
  }
  void Start() override {
    thread_ = Thread("cairn-root", [this](const std::stop_token& stop) { Run(stop); });
  }
  absl::Status Step(const Tick& /*tick*/) override {
    const bool disabled = was_enabled_ && !member_.database().auth()->enabled;
    if (!std::exchange(logged_disabled_, disabled) && disabled && !IsDormant())
      LogWarning(
          fmt::format("{} will enable authentication again at this member's next start", options_.setting));
    return absl::OkStatus();
  }
  [[nodiscard]] bool IsReady() const override {
    return was_enabled_ || stays_open_ || member_.database().auth()->enabled || IsDormant();
  }
  void Describe(cairn::v1::MemberDetails& details) const override {
    if (IsDormant() && !member_.database().auth()->enabled)
      details.add_waiting_settings(cairn::v1::MemberDetails::ROOT_PASSWORD_VARIABLE);
  }
  void Stop(Stage stage, bool /*graceful*/) override {
    if (stage == Stage::kServing) thread_.RequestStop();
    if (stage == Stage::kClientsDrained) thread_.Stop();
  }

 private:
  static constexpr std::chrono::milliseconds kPoll{100};
  static constexpr std::chrono::milliseconds kDormantPoll{500};

  [[nodiscard]] bool IsDormant() const {
    return options_.waits_for_upgrade && member_.database().cluster_version() < kClusterVersionWithSizes &&
           member_.database().reader().current_revision() > kFirstRevision;
  }

  // Returns false if the member stops first.
  bool AwaitFinishedUpgrade() {
    // A member that joins has yet to learn the cluster's state.
    while (!member_.replica.has_leader() || !member_.AwaitReadBarrier(stop_).ok()) {
      SleepUnlessStopped(stop_, kPoll);
      if (stop_.stop_requested()) return false;
    }
    if (!IsDormant() || member_.database().auth()->enabled) return true;
    stays_open_ = true;
    LogWarning(
        fmt::format("{} has no effect until 'cairnctl cluster finish-upgrade --force'; the store is open to "
                    "anybody. --root-password-file enables authentication at once",
                    options_.setting));
    while (IsDormant() && !stop_.stop_requested()) SleepUnlessStopped(stop_, kDormantPoll);
    return !stop_.stop_requested();
  }

  void Run(const std::stop_token& stop) {
    stop_ = stop;
    if (options_.waits_for_upgrade && !AwaitFinishedUpgrade()) return;
    for (absl::Status logged; !stop.stop_requested(); SleepUnlessStopped(stop, kPoll)) {
      if (!member_.replica.has_leader()) continue;
      const absl::Status status = Enable();
      if (status.ok()) return Finish();
      if (member_.database().auth()->enabled || stop.stop_requested()) continue;
      if (options_.serves_if_blocked) stays_open_ = true;
      if (std::exchange(logged, status) != status)
        LogWarning(stays_open_ ? "the store stays open to anybody until authentication is enabled"
                               : "serving no clients until authentication is enabled",
                   {{"reason", std::string(MessageOf(status))}});
    }
  }

  void Finish() {
    was_enabled_ = true;
    if (!RootHasThePassword())
      LogWarning(fmt::format("root has another password than {}; only 'cairnctl user passwd root' changes it",
                             options_.setting));
  }

  [[nodiscard]] bool RootHasThePassword() const {
    const auto state = member_.database().auth();
    const auth::User* const root = state->users.Find(auth::kRoot);
    return root != nullptr && auth::PasswordMatches(options_.password, root->password_hash);
  }

  absl::Status Enable() {
    CAIRN_RETURN_IF_ERROR(member_.AwaitReadBarrier(stop_));
    KvDatabase& database = member_.database();
    if (database.auth()->enabled) return absl::OkStatus();
    if (member_.storage.corruption_state().is_corrupt()) return errors::Quarantined();
    if (const api::MemberPhase phase = member_.phase(); phase != api::MemberPhase::kIndependent) {
      return phase != api::MemberPhase::kFollowing
                 ? api::RejectionIn(phase)
                 : absl::FailedPreconditionError(fmt::format(
                       "the etcd that it follows has authentication off; enable it there, or leave out "
                       "{} until the takeover is complete",
                       options_.setting));
    }
    CAIRN_RETURN_IF_ERROR(member_.RaiseClusterVersion(kClusterVersionWithAuth, stop_));
    return SetUpRoot();
  }

  absl::Status SetUpRoot() {
    using v1::AuthChange;
    if (hash_.empty()) {
      CAIRN_ASSIGN_OR_RETURN(hash_, auth::HashPassword(options_.password, member_.settings.auth.bcrypt_cost));
    }
    AuthChange change;
    change.set_user(std::string(auth::kRoot));
    change.set_role(std::string(auth::kRoot));
    change.set_password_hash(hash_);
    const auto make = [&](AuthChange::Kind kind) {
      change.set_kind(kind);
      return Propose(CommandKind::kAuthChange, change);
    };
    absl::Status added = make(AuthChange::ADD_USER);
    // While authentication was off, anybody could choose root's password.
    if (added == auth::UserExists())
      added = RootHasThePassword() ? absl::OkStatus() : make(AuthChange::CHANGE_PASSWORD);
    CAIRN_RETURN_IF_ERROR(added);
    if (absl::Status role = make(AuthChange::ADD_ROLE); !role.ok() && role != auth::RoleExists()) return role;
    CAIRN_RETURN_IF_ERROR(make(AuthChange::GRANT_ROLE));
    CAIRN_RETURN_IF_ERROR(make(AuthChange::ENABLE));
    LogInfo("enabled authentication; clients must log in", {{"setting", std::string(options_.setting)}});
    return absl::OkStatus();
  }

  // Without a sender, so that the command is rejected if another member has enabled authentication first.
  absl::Status Propose(CommandKind kind, const google::protobuf::MessageLite& body) const {
    return member_.ProposeAndWait(EncodeCommand(kind, body.SerializeAsString()), stop_);
  }

  const PartContext& member_;
  const Options options_;
  std::atomic<bool> stays_open_ = false;
  std::atomic<bool> was_enabled_ =
      false;                      // After a read barrier. From then on, `auth disable` has its effect.
  bool logged_disabled_ = false;  // The main thread's.
  std::string hash_;              // This and the next are those of `thread_`.
  std::stop_token stop_;
  Thread thread_;
};

std::unique_ptr<Part> MakeFromVariables(const PartContext& member) {
  const bool is_new = member.storage.directory().is_new();
  const absl::StatusOr<std::optional<std::string>> password = RootPasswordFromVariables(member.settings);
  if (!password.ok() || !*password) return std::make_unique<Part>();  // The start has warned of an error.
  const bool is_in_use = !is_new && member.database().reader().current_revision() > Revision{1};
  // A cluster that this release has founded on etcd's data has had no upgrade, even if it has missed its
  // raise.
  const bool is_imported = is_in_use && member.database().WantsNewestVersion().value_or(false);
  return std::make_unique<RootPassword>(member, RootPassword::Options{.password = **password,
                                                                      .setting = "ETCD_ROOT_PASSWORD",
                                                                      .waits_for_upgrade = !is_imported,
                                                                      .serves_if_blocked = is_in_use});
}

}  // namespace

absl::StatusOr<std::unique_ptr<Part>> MakeRootPassword(const PartContext& member) {
  const Settings& settings = member.settings;
  if (settings.root_password_file.empty()) return MakeFromVariables(member);
  if (settings.self_managed)
    CAIRN_RETURN_IF_ERROR(JoinCredentials(settings).CheckUsable(/*auth_enabled=*/true));
  CAIRN_ASSIGN_OR_RETURN(std::string password, auth::ReadRootPassword(settings.root_password_file));
  return std::make_unique<RootPassword>(
      member, RootPassword::Options{.password = std::move(password), .setting = "--root-password-file"});
}

}  // namespace cairn::kv::node

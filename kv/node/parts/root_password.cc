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
#include "kv/config/environment.h"
#include "kv/config/security_settings.h"
#include "kv/config/settings_text.h"
#include "kv/config/stray_text.h"
#include "kv/membership/join_credentials.h"
#include "kv/model/errors.h"
#include "kv/node/node_auth.h"
#include "kv/node/parts/parts.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/status.h"
#include "raft/thread/job.h"

namespace cairn::kv::node {
namespace {

// Rejects clients while it is not ready.
class AuthGate : public Part {
 public:
  explicit AuthGate(const PartContext& member) : member_(member) {}

  void Extend(ApiDependencies& api) override {
    api.client_gate = [this](api::Needs needs) {
      // A cluster without its data serves no keys either, and has a more useful error.
      if (needs == api::Needs::kNone || IsReady() || !member_.CheckOffers(api::Needs::kData).ok())
        return member_.CheckOffers(needs);
      return absl::UnavailableError(
          "etcdserver: not available until authentication is enabled, as this member's settings require; see "
          "its log");
    };
  }

 private:
  const PartContext& member_;
};

// Rejects clients while authentication is off, for settings that forbid an open store but give no password.
class RequiredAuth final : public AuthGate {
 public:
  explicit RequiredAuth(const PartContext& member) : AuthGate(member), member_(member) {}

  absl::Status Step(const Tick& tick) override {
    // A member that joins, or that loads etcd's data, has yet to learn whether authentication is on.
    if (IsReady() || !member_.CheckOffers(api::Needs::kData).ok() || !member_.replica.has_leader())
      log_at_ = tick.now + kLogDelay;
    if (tick.now < log_at_) return absl::OkStatus();
    log_at_ = tick.now + std::chrono::minutes(1);
    const Settings& settings = member_.settings;
    LogError("serving no clients while authentication is off",
             {{"reason", settings.forbids_open_store
                             ? std::string(MessageOf(CheckOpenStoreAllowed(settings)))
                             : fmt::format("anybody who reaches {} would use etcd with --follow-etcd-cert; "
                                           "require client certificates there, with https:// and "
                                           "--trusted-ca-file, or set ALLOW_NONE_AUTHENTICATION=yes",
                                           settings.open_follower_url)}});
    return absl::OkStatus();
  }
  [[nodiscard]] bool IsReady() const override {
    return (!member_.settings.forbids_open_store && member_.CheckOffers(api::Needs::kAuthority).ok()) ||
           member_.database().auth()->enabled;
  }

 private:
  static constexpr std::chrono::milliseconds kLogDelay{500};

  const PartContext& member_;
  std::chrono::steady_clock::time_point log_at_;
};

// Rejects clients until authentication is on, and turns it on. Any member does that, not only the leader: a
// rolling restart waits for the first member that has the flag.
class RootPassword final : public AuthGate {
 public:
  struct Options {
    std::string password;
    std::string_view setting;  // Where the password comes from, for messages.
    bool is_from_variable = false;
  };

  RootPassword(const PartContext& member, Options options)
      : AuthGate(member), member_(member), options_(std::move(options)) {}

  void Start() override { job_ = Job(std::bind_front(&RootPassword::Run, this)); }
  absl::Status Step(const Tick& /*tick*/) override {
    if (password_rejected_) return CheckPassword();
    const bool disabled = was_enabled_ && !member_.database().auth()->enabled;
    if (!std::exchange(logged_disabled_, disabled) && disabled)
      LogWarning(
          fmt::format("{} will enable authentication again at this member's next start", options_.setting));
    return absl::OkStatus();
  }
  [[nodiscard]] bool IsReady() const override { return was_enabled_ || member_.database().auth()->enabled; }
  void Stop(Stage stage, bool /*graceful*/) override {
    if (stage == Stage::kServing) job_.RequestStop();
    if (stage == Stage::kClientsDrained) job_.Stop();
  }

 private:
  static constexpr std::chrono::milliseconds kPoll{100};

  Job::Pause Run(const std::stop_token& stop) {
    stop_ = stop;
    if (!member_.replica.has_leader() || member_.database().cluster_version() < kSupportedClusterVersion)
      return kPoll;
    const absl::Status status = Enable();
    if (status.ok()) Finish();
    if (status.ok() || password_rejected_) return std::nullopt;
    if (!member_.database().auth()->enabled && !stop.stop_requested() &&
        std::exchange(logged_, status) != status)
      LogWarning("serving no clients until authentication is enabled",
                 {{"reason", std::string(MessageOf(status))}});
    return kPoll;
  }

  void Finish() {
    was_enabled_ = true;
    if (!RootHasThePassword())
      LogWarning(fmt::format("root has another password than {}; only 'cairnctl user passwd' changes it",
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
    CAIRN_RETURN_IF_ERROR(member_.CheckOffers(api::Needs::kData));
    if (!member_.CheckOffers(api::Needs::kAuthority).ok()) {
      return absl::FailedPreconditionError(
          fmt::format("the etcd that it follows has authentication off; enable it there, or leave out "
                      "{} until the takeover is complete",
                      options_.setting));
    }
    return SetUpRoot();
  }

  // Nobody could log in with the password that they see. It is checked only when it is about to be set, so
  // that a cluster which uses such a password still starts.
  [[nodiscard]] absl::Status CheckPassword() const {
    if (HasInvisibleEdge(options_.password)) {
      return absl::FailedPreconditionError(
          fmt::format("{}: the password begins or ends with a space or an invisible character; remove it",
                      options_.setting));
    }
    if (!options_.is_from_variable) return absl::OkStatus();
    if (TrimQuotes(options_.password) != options_.password) {
      return absl::FailedPreconditionError(
          fmt::format("{}: the password is in quotes; remove them, or use --root-password-file if they are a "
                      "part of the password",
                      options_.setting));
    }
    if (!HasComment(options_.password)) return absl::OkStatus();
    return absl::FailedPreconditionError(
        fmt::format("{}: the password seems to end in a comment; give that a line of its own, or use "
                    "--root-password-file if the # is a part of the password",
                    options_.setting));
  }

  absl::Status SetUpRoot() {
    using v1::AuthChange;
    if (absl::Status usable = CheckPassword(); !usable.ok()) {
      password_rejected_ = true;
      return usable;
    }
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
  std::atomic<bool> password_rejected_ = false;  // Makes the main thread stop the member.
  std::atomic<bool> was_enabled_ =
      false;                      // After a read barrier. From then on, `auth disable` has its effect.
  bool logged_disabled_ = false;  // The main thread's.
  std::string hash_;              // This and the next two are those of `job_`.
  absl::Status logged_;
  std::stop_token stop_;
  Job job_;
};

absl::StatusOr<std::unique_ptr<Part>> MakeFromVariables(const PartContext& member) {
  const Settings& settings = member.settings;
  if (settings.forbids_open_store || !settings.open_follower_url.empty())
    return std::make_unique<RequiredAuth>(member);
  CAIRN_ASSIGN_OR_RETURN(const std::optional<std::string> password, RootPasswordFromVariables(settings));
  if (!password) return std::make_unique<Part>();
  // Releases up to 0.5.0 ignore the variable, so a cluster that they ran may have clients without a login.
  // The raise of its version would also make the variable take effect on members of 0.7.0.
  KvDatabase& database = member.database();
  if (database.cluster_version() < kSupportedClusterVersion && !member.FoundsCluster() &&
      database.members()->Find(member.self()) != nullptr && !member.storage.directory().is_new() &&
      database.reader().current_revision() > kFirstRevision && !database.auth()->enabled) {
    return absl::FailedPreconditionError(
        "ETCD_ROOT_PASSWORD would lock out the clients of a cluster from 0.5.0 or earlier; unset it on all "
        "members, or give --root-password-file to enable authentication");
  }
  return std::make_unique<RootPassword>(
      member,
      RootPassword::Options{.password = *password,
                            .setting = "ETCD_ROOT_PASSWORD",
                            .is_from_variable = Getenv("ETCD_ROOT_PASSWORD_FILE").value_or("").empty()});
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

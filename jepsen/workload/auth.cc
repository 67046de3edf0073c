#include <absl/synchronization/mutex.h>
#include <fmt/format.h>
#include <grpcpp/client_context.h>

#include <chrono>
#include <cstdint>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "jepsen/workload/client_threads.h"
#include "jepsen/workload/load_client.h"
#include "jepsen/workload/workloads.h"
#include "kv/client/failure.h"
#include "kv/client/retry.h"
#include "raft/base/status.h"
#include "raft/thread/thread.h"

namespace cairn::jepsen {
namespace {

// A user of the auth workload. Its role has the same name.
struct AuthAccount {
  std::string user = {};
  std::int64_t generation = 0;  // Counts password changes.

  std::string key() const { return "auth/" + user; }
  std::string password() const { return "password-" + std::to_string(generation); }
  nlohmann::json fields() const { return {{"user", user}, {"generation", generation}}; }
};

// Acts as a restricted user. It bypasses the client library's login and retries, so that each recorded
// operation is one attempt with a known token. Not thread-safe.
class RestrictedClient {
 public:
  // One login, get, put or short watch. A token is used until it is rejected, even if `current` has changed.
  absl::Status Step(LoadClient& client, const AuthAccount& current);

 private:
  using Send = absl::FunctionRef<grpc::Status(grpc::ClientContext& context, Operation& operation)>;

  absl::Status LogIn(LoadClient& client);
  absl::Status Get(LoadClient& client);
  absl::Status Put(LoadClient& client);
  void Watch(LoadClient& client) const;
  absl::Status Attempt(LoadClient& client, Effect effect, std::string f, Send send);

  AuthAccount account_;  // As of the last login.
  std::string token_;
  std::int64_t puts_ = 0;
};

namespace pb = kv::client::pb;

// Long enough to span a revocation and the writes after it.
constexpr std::chrono::milliseconds kRestrictedWatch{300};

const std::shared_ptr<grpc::Channel>& ChannelOf(LoadClient& client) {
  return client.client().endpoints().channel(0);
}

absl::Status RestrictedClient::Step(LoadClient& client, const AuthAccount& current) {
  if (!ChannelOf(client)->WaitForConnected(std::chrono::system_clock::now() +
                                           client.call_options().dial_timeout)) {
    return absl::UnavailableError("cannot connect");
  }
  // The deletion of an earlier user may have failed, so its token is dropped sooner or later.
  if (account_.user != current.user && client.rng().Chance(1, 2)) token_.clear();
  if (token_.empty()) {
    account_ = current;
    if (account_.generation > 0 && client.rng().Chance(1, 3)) --account_.generation;
    return LogIn(client);
  }
  if (client.rng().Chance(1, 30)) Watch(client);
  return client.rng().Chance(1, 2) ? Get(client) : Put(client);
}

absl::Status RestrictedClient::Attempt(LoadClient& client, Effect effect, std::string f, Send send) {
  return client.Invoke(effect, std::move(f), account_.fields(), [&](Operation& operation) {
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + client.call_options().timeout);
    if (!token_.empty()) context.AddMetadata("token", token_);
    const grpc::Status status = send(context, operation);
    if (status.ok()) return absl::OkStatus();
    const std::string error = status.error_message();
    if (error == "etcdserver: permission denied" || error.starts_with("etcdserver: authentication failed")) {
      operation.fields["denied"] = true;
    }
    if (IsStaleToken(kv::client::ErrorOf(error))) token_.clear();
    const bool rejected = IsAuthRefusal(kv::client::ErrorOf(error));
    return kv::client::ToStatus(
        {.code = static_cast<absl::StatusCode>(status.error_code()),
         .message = error,
         .outcome = rejected ? kv::client::Outcome::kNotApplied : kv::client::Outcome::kUnknown});
  });
}

absl::Status RestrictedClient::LogIn(LoadClient& client) {
  return Attempt(client, Effect::kRead, "auth-login", [&](grpc::ClientContext& context, Operation&) {
    pb::AuthenticateRequest request;
    request.set_name(account_.user);
    request.set_password(account_.password());
    pb::AuthenticateResponse response;
    grpc::Status status = pb::Auth::NewStub(ChannelOf(client))->Authenticate(&context, request, &response);
    token_ = response.token();
    return status;
  });
}

absl::Status RestrictedClient::Get(LoadClient& client) {
  return Attempt(client, Effect::kRead, "auth-get", [&](grpc::ClientContext& context, Operation& operation) {
    pb::RangeRequest request;
    request.set_key(account_.key());
    pb::RangeResponse response;
    grpc::Status status = pb::KV::NewStub(ChannelOf(client))->Range(&context, request, &response);
    if (!response.kvs().empty()) operation.fields["saw"] = response.kvs(0).value();
    return status;
  });
}

absl::Status RestrictedClient::Put(LoadClient& client) {
  return Attempt(client, Effect::kWrite, "auth-put", [&](grpc::ClientContext& context, Operation& operation) {
    pb::PutRequest request;
    request.set_key(account_.key());
    request.set_value(fmt::format("{}.{}", client.number(), ++puts_));
    request.set_prev_kv(true);  // So that no value is overwritten unseen.
    operation.fields["value"] = request.value();
    pb::PutResponse response;
    grpc::Status status = pb::KV::NewStub(ChannelOf(client))->Put(&context, request, &response);
    if (response.has_prev_kv()) operation.fields["saw"] = response.prev_kv().value();
    return status;
  });
}

// Only events are recorded: a watch is created from the member's local state, which may be stale.
void RestrictedClient::Watch(LoadClient& client) const {
  const auto stub = pb::Watch::NewStub(ChannelOf(client));
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + kRestrictedWatch);
  context.AddMetadata("token", token_);
  const auto stream = stub->Watch(&context);
  pb::WatchRequest request;
  request.mutable_create_request()->set_key(account_.key());
  pb::WatchResponse response;
  for (bool open = stream->Write(request); open && stream->Read(&response); open = !response.canceled()) {
    for (const mvccpb::Event& event : response.events()) {
      const auto record = [&](Operation& operation) {
        operation.fields["saw"] = event.kv().value();
        return absl::OkStatus();
      };
      client.Invoke(Effect::kRead, "auth-event", account_.fields(), record).IgnoreError();
    }
  }
  context.TryCancel();
  (void)stream->Finish();
}

constexpr int kChangesPerUser = 12;
constexpr int kRootPutsPerChange = 4;
constexpr std::chrono::milliseconds kAdminPause{25};
constexpr std::chrono::milliseconds kUserPause{5};

absl::Status SetRolePermission(LoadClient& admin, const AuthAccount& account, bool grant) {
  kv::client::Auth& auth = admin.client().auth();
  if (!grant)
    return auth.RoleRevokePermission(account.user, account.key(), "", admin.call_options()).status();
  authpb::Permission permission;
  permission.set_permtype(authpb::Permission::READWRITE);
  permission.set_key(account.key());
  return auth.RoleGrantPermission(account.user, permission, admin.call_options()).status();
}

absl::Status SetUserRole(LoadClient& admin, const AuthAccount& account, bool grant) {
  kv::client::Auth& auth = admin.client().auth();
  return grant ? auth.UserGrantRole(account.user, account.user, admin.call_options()).status()
               : auth.UserRevokeRole(account.user, account.user, admin.call_options()).status();
}

class AuthWorkload final : public Workload {
 public:
  explicit AuthWorkload(const WorkloadContext& context)
      : context_(context),
        clients_(context.clients_per_node * context.endpoints.size()),
        threads_(context, [this](LoadClient& client) { return Step(client); }),
        admin_("torture-admin", [this](const std::stop_token& stop) { Administer(stop); }) {}

  void Stop() override {
    admin_.RequestStop();
    threads_.Stop();
    admin_.Stop();
  }

  absl::Status FinalRead() override {
    LoadClient admin(context_, 0);
    for (const AuthAccount& account : used_) CAIRN_RETURN_IF_ERROR(PutAsRoot(admin, account));
    return absl::OkStatus();
  }

 private:
  absl::Status Step(LoadClient& client) {
    std::this_thread::sleep_for(kUserPause);
    const AuthAccount account = Current();
    return account.user.empty() ? absl::OkStatus() : clients_[client.number()].Step(client, account);
  }

  // A change of unknown outcome would excuse every later response, so any error moves on to a new user.
  void Administer(const std::stop_token& stop) {
    std::vector<std::unique_ptr<LoadClient>> admins;
    for (std::size_t node = 0; node < context_.endpoints.size(); ++node) {
      admins.push_back(std::make_unique<LoadClient>(context_, clients_.size() + node));
    }
    for (std::size_t user = 0; !stop.stop_requested(); ++user) {
      RunUser(*admins[user % admins.size()], {.user = fmt::format("u{}", user)}, stop).IgnoreError();
      std::this_thread::sleep_for(kAdminPause);
    }
  }

  absl::Status RunUser(LoadClient& admin, AuthAccount account, const std::stop_token& stop) {
    kv::client::Auth& auth = admin.client().auth();
    // Access needs both the role and its permission: one is granted once, and the other is toggled.
    auto* fixed = &SetUserRole;
    auto* toggled = &SetRolePermission;
    if (admin.rng().Chance(1, 2)) std::swap(fixed, toggled);
    CAIRN_RETURN_IF_ERROR(auth.RoleAdd(account.user, admin.call_options()).status());
    CAIRN_RETURN_IF_ERROR(auth.UserAdd(account.user, account.password(), admin.call_options()).status());
    CAIRN_RETURN_IF_ERROR(fixed(admin, account, /*grant=*/true));
    used_.push_back(account);
    Publish(account);
    bool granted = false;
    for (int change = 0; change < kChangesPerUser && !stop.stop_requested(); ++change) {
      if (admin.rng().Chance(1, 5)) {
        CAIRN_RETURN_IF_ERROR(ChangePassword(admin, account));
      } else {
        granted = !granted;
        CAIRN_RETURN_IF_ERROR(admin.Invoke(Effect::kWrite, granted ? "auth-grant" : "auth-revoke",
                                           account.fields(),
                                           [&](Operation&) { return toggled(admin, account, granted); }));
      }
      for (int put = 0; put < kRootPutsPerChange; ++put) {
        CAIRN_RETURN_IF_ERROR(PutAsRoot(admin, account));
        std::this_thread::sleep_for(kAdminPause);
      }
    }
    ++account.generation;
    CAIRN_RETURN_IF_ERROR(admin.Invoke(Effect::kWrite, "auth-delete", account.fields(), [&](Operation&) {
      return auth.UserDelete(account.user, admin.call_options()).status();
    }));
    return auth.RoleDelete(account.user, admin.call_options()).status();
  }

  absl::Status ChangePassword(LoadClient& admin, AuthAccount& account) {
    ++account.generation;
    Publish(account);  // First, so that logins race with the change.
    return admin.Invoke(Effect::kWrite, "auth-password", account.fields(), [&](Operation&) {
      return admin.client()
          .auth()
          .UserChangePassword(account.user, account.password(), admin.call_options())
          .status();
    });
  }

  // Makes an event that a revoked watch must not get, and reveals the value that it replaces.
  absl::Status PutAsRoot(LoadClient& admin, const AuthAccount& account) {
    return admin.Invoke(Effect::kWrite, "auth-put", account.fields(), [&](Operation& operation) {
      pb::PutRequest request;
      request.set_key(account.key());
      request.set_value(fmt::format("root.{}", ++root_puts_));
      request.set_prev_kv(true);
      operation.fields.update({{"root", true}, {"value", request.value()}});
      const absl::StatusOr<pb::PutResponse> response = admin.client().kv().Put(request, admin.call_options());
      if (response.ok()) operation.fields["saw"] = response->prev_kv().value();
      if (absl::IsPermissionDenied(response.status())) operation.fields["denied"] = true;
      return response.status();
    });
  }

  AuthAccount Current() {
    const absl::MutexLock lock(&mu_);
    return current_;
  }
  void Publish(const AuthAccount& account) {
    const absl::MutexLock lock(&mu_);
    current_ = account;
  }

  const WorkloadContext context_;
  std::vector<RestrictedClient> clients_;  // One for each of threads_.
  // Owned by admin_ until Stop().
  std::vector<AuthAccount> used_;
  std::int64_t root_puts_ = 0;
  absl::Mutex mu_;
  AuthAccount current_ ABSL_GUARDED_BY(mu_);
  // Last: the threads use the other fields.
  ClientThreads threads_;
  Thread admin_;
};

}  // namespace

std::unique_ptr<Workload> StartAuth(const WorkloadContext& context) {
  return std::make_unique<AuthWorkload>(context);
}

}  // namespace cairn::jepsen

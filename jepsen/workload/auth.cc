#include "jepsen/workload/auth.h"

#include <absl/synchronization/mutex.h>
#include <fmt/format.h>

#include <chrono>
#include <thread>
#include <vector>

#include "jepsen/workload/client_threads.h"
#include "jepsen/workload/restricted_client.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

namespace pb = kv::client::pb;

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
        admin_([this](const std::stop_token& stop) { Administer(stop); }) {}

  void Stop() override {
    admin_.request_stop();
    threads_.Stop();
    admin_.join();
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
  std::jthread admin_;
};

}  // namespace

std::unique_ptr<Workload> StartAuth(const WorkloadContext& context) {
  return std::make_unique<AuthWorkload>(context);
}

}  // namespace cairn::jepsen

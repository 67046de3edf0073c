#include "cmd/cairn-bench/compare/load_user.h"

#include <thread>

#include "raft/base/status.h"

namespace cairn::bench {
namespace {

absl::Status IgnoreAlreadyExists(const absl::Status& status) {
  return MessageOf(status).ends_with("already exists") ? absl::OkStatus() : status;
}

// Idempotent.
absl::Status SetUpAuth(kv::client::Auth& auth) {
  CAIRN_RETURN_IF_ERROR(IgnoreAlreadyExists(auth.UserAdd("root", std::nullopt).status()));
  CAIRN_RETURN_IF_ERROR(IgnoreAlreadyExists(auth.UserAdd(kLoadUser, kLoadPassword).status()));
  for (const char* name : {"root", kLoadUser}) {
    CAIRN_RETURN_IF_ERROR(IgnoreAlreadyExists(auth.RoleAdd(name).status()));
    CAIRN_RETURN_IF_ERROR(auth.UserGrantRole(name, name).status());
  }
  authpb::Permission all_keys;
  all_keys.set_permtype(authpb::Permission::READWRITE);
  all_keys.set_key(std::string(1, '\0'));
  all_keys.set_range_end(std::string(1, '\0'));
  CAIRN_RETURN_IF_ERROR(auth.RoleGrantPermission(kLoadUser, all_keys).status());
  return auth.Enable().status();
}

}  // namespace

absl::Status EnableAuthForLoads(kv::client::Client& root, std::chrono::seconds timeout) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  // A new cluster rejects auth changes until it has agreed on its cluster version.
  while (true) {
    absl::Status status = SetUpAuth(root.auth());
    if (status.ok() || absl::IsUnimplemented(status) || std::chrono::steady_clock::now() >= deadline)
      return status;
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
}

}  // namespace cairn::bench

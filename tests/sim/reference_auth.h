#pragma once

#include <absl/status/status.h>

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "cairn/auth_state.pb.h"
#include "kv/model/command.h"
#include "raft/base/rng.h"

namespace cairn::sim {

// A model of users and permissions, independent of kv/auth. Each user has one role of the same name.
// Permissions are for four fixed ranges, which together hold the clients' keys.
class ReferenceAuth {
 public:
  static constexpr std::uint64_t kUsers = 2;
  static std::string UserName(std::uint64_t number);

  [[nodiscard]] bool has_version() const { return has_version_; }
  [[nodiscard]] bool enabled() const { return enabled_; }
  [[nodiscard]] std::uint64_t revision() const { return revision_; }
  [[nodiscard]] bool Has(const std::string& user) const { return users_.contains(user); }

  // The administrator's next change: user setup, enabling auth, then random changes.
  [[nodiscard]] kv::v1::AuthChange NextChange(Rng& rng) const;
  void RaiseVersion() { has_version_ = true; }
  absl::Status Apply(const kv::v1::AuthChange& change);

  [[nodiscard]] absl::Status Identify(const kv::Principal& principal) const;
  // `type` is READ or WRITE.
  [[nodiscard]] bool IsPermitted(const std::string& user, authpb::Permission::Type type,
                                 const std::string& key, const std::string& range_end = "") const;

 private:
  struct User {
    std::uint64_t tokens_from = 0;
    bool has_role = false;
  };

  bool has_version_ = false;
  bool enabled_ = false;
  std::uint64_t revision_ = 1;
  std::map<std::string, User> users_;
  std::map<std::string, std::map<std::string, authpb::Permission>> roles_;  // Permissions by key.
};

}  // namespace cairn::sim

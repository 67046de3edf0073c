#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "kv/api/protocol/methods.h"
#include "kv/feature/etcd/takeover/forwarder.h"

namespace cairn::kv::etcd::takeover {

// Serves a method of cairn.v1.Migration until cairn has taken over. Blocks a thread of the forwarder.
// `trouble` is the latest error of this member's background jobs, or empty.
Forwarded ServeMigrationCall(Forwarder& forwarder, std::string_view method, const std::string& trouble);

// The calls that need etcd and are no Raft commands of the same form: lease reads, logins, changes of users
// and roles, and the migration's own. Thread-safe: they run on the forwarder's threads.
class ForwardedCalls {
 public:
  // Called once, on any thread. OK without a result means that this member must serve the call itself.
  using Done = absl::AnyInvocable<void(absl::Status, std::unique_ptr<KvResult>)>;

  ForwardedCalls(Forwarder& forwarder, std::function<std::string()> trouble)
      : forwarder_(forwarder), trouble_(std::move(trouble)) {}

  // Whether Serve() implements the method.
  static bool Serves(const api::Method& method);
  // Does not block. The arguments must stay valid until `done`. For Authenticate, a result means that the
  // password is right.
  void Serve(const api::Method& method, const Principal& sender, std::string_view request, Done done);

 private:
  Forwarder& forwarder_;
  const std::function<std::string()> trouble_;
};

}  // namespace cairn::kv::etcd::takeover

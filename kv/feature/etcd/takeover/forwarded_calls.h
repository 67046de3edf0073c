#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "kv/api/backend/upstream.h"
#include "kv/feature/etcd/takeover/forwarder.h"

namespace cairn::kv::etcd::takeover {

// Serves a method of cairn.v1.Migration until cairn has taken over. Blocks a thread of the forwarder.
// `trouble` is the latest error of this member's background jobs, or empty.
Forwarded ServeMigrationCall(Forwarder& forwarder, std::string_view method, const std::string& trouble);

// The calls that need etcd and are no Raft commands of the same form: lease reads, logins, changes of users
// and roles, and the migration's own. Thread-safe: they run on the forwarder's threads.
class ForwardedCalls final : public api::Upstream {
 public:
  ForwardedCalls(Forwarder& forwarder, std::function<std::string()> trouble)
      : forwarder_(forwarder), trouble_(std::move(trouble)) {}

  // Whether Serve() implements the method.
  static bool Serves(const api::MethodInfo& method);
  void Serve(const api::MethodInfo& method, const Principal& sender, std::string_view request,
             Done done) override;
  void LocalBarrier(raft::ReadDone done) override { forwarder_.local.group().ReadBarrier(std::move(done)); }

 private:
  Forwarder& forwarder_;
  const std::function<std::string()> trouble_;
};

}  // namespace cairn::kv::etcd::takeover

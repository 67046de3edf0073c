#pragma once

#include <functional>
#include <string>

#include "kv/api/backend/upstream.h"
#include "kv/follow/forwarder.h"

namespace cairn::kv::follow {

// The calls that need etcd and are no Raft commands of the same form: lease reads, logins, changes of users
// and roles, and the migration's own.
class ForwardedCalls final : public api::Upstream {
 public:
  // `trouble` is as for ServeMigrationCall().
  ForwardedCalls(Forwarder& forwarder, std::function<std::string()> trouble)
      : forwarder_(forwarder), trouble_(std::move(trouble)) {}

  [[nodiscard]] bool Serves(const api::MethodInfo& method) const override;
  void Serve(const api::MethodInfo& method, const Principal& sender, std::string_view request,
             Done done) override;
  void LocalBarrier(raft::ReadDone done) override { forwarder_.local.group().ReadBarrier(std::move(done)); }

 private:
  Forwarder& forwarder_;
  const std::function<std::string()> trouble_;
};

}  // namespace cairn::kv::follow

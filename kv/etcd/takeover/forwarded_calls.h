#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "kv/api/backend/upstream.h"
#include "kv/etcd/takeover/forwarder.h"

namespace cairn::kv::etcd::takeover {

// What only this member knows. Either may be empty.
struct MemberNotes {
  std::string trouble;  // The latest error of its background jobs.
  std::string warning;
};

// Serves a method of cairn.v1.Migration until cairn has taken over. Blocks a thread of the forwarder.
Forwarded ServeMigrationCall(Forwarder& forwarder, std::string_view method, const MemberNotes& notes);

// The calls that need etcd and are no Raft commands of the same form: lease reads, logins, changes of users
// and roles, and the migration's own. Thread-safe: they run on the forwarder's threads.
class ForwardedCalls final : public api::Upstream {
 public:
  ForwardedCalls(Forwarder& forwarder, std::function<MemberNotes()> notes)
      : forwarder_(forwarder), notes_(std::move(notes)) {}

  // Whether Serve() implements the method.
  static bool Serves(const api::MethodInfo& method);
  void Serve(const api::MethodInfo& method, const Principal& sender, std::string_view request,
             Done done) override;
  void LocalBarrier(raft::ReadDone done) override { forwarder_.local.group().ReadBarrier(std::move(done)); }

 private:
  Forwarder& forwarder_;
  const std::function<MemberNotes()> notes_;
};

}  // namespace cairn::kv::etcd::takeover

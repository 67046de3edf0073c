#pragma once

#include <google/protobuf/message_lite.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "etcd/rpc.pb.h"
#include "kv/apply/kv_result.h"
#include "kv/model/command.h"
#include "raft/base/payload.h"
#include "tests/sim/sim_clock.h"

namespace cairn::sim {

class Cluster;

// A sequential client that sends reads, writes, transactions and lease requests to random members. Writes in
// a session are retried until they get a response. The Oracle checks every response.
class Client {
 public:
  Client(std::uint64_t number, Cluster& cluster) : number_(number), cluster_(cluster) {}

  void Start();
  void Stop() { running_ = false; }
  void MemberStopped(std::uint64_t id);

 private:
  struct HeldLease {
    std::int64_t id;
    std::int64_t ttl;
    SimClock::Micros renew_at;
  };
  // A server-side session, which makes retries idempotent.
  struct Session {
    std::int64_t id;
    std::uint64_t sequence = 0;
    Payload pending = {};  // The last write, while its outcome is unknown.
  };
  // Receives the state machine's result.
  using Callback = std::function<void(const kv::KvResult& result)>;

  // Ends the current request, whatever its outcome, and schedules the next.
  void ScheduleNext();
  void Begin();
  void SendRandomRequest();

  void Read();
  void Put();
  void Delete();
  void CompareAndSwap();
  void Txn();
  void Compact();
  void Grant();
  void Renew();
  void Revoke();
  void OpenSession();
  void ChangeAuth();
  // Sends a write, sometimes in the session.
  void Write(kv::CommandKind kind, const google::protobuf::MessageLite& request, std::string value = {});
  void SendInSession();
  void Propose(kv::CommandKind kind, const google::protobuf::MessageLite& request, std::string value = {},
               Callback then = {});
  void Send(kv::CommandKind kind, Payload command, std::string value, Callback then);

  [[nodiscard]] std::string Key();
  [[nodiscard]] std::string Value();

  const std::uint64_t number_;
  Cluster& cluster_;
  bool running_ = false;
  bool in_flight_ = false;
  std::uint64_t request_id_ = 0;  // Identifies the current request.
  std::uint64_t member_id_ = 0;   // The member that received it.
  std::uint64_t values_ = 0;
  std::uint64_t leases_ = 0;
  std::optional<HeldLease> lease_;
  std::optional<Session> session_;
  std::uint64_t sessions_ = 0;
  std::uint64_t login_revision_ = 0;  // At first 0, as with a certificate.
};

}  // namespace cairn::sim

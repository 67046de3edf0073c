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
  void Stop() { runs_ = false; }
  void MemberStopped(std::uint64_t id);

 private:
  struct Held {
    std::int64_t id;
    std::int64_t ttl;
    SimClock::Micros renew_at;
  };
  // A server-side session, which makes retries idempotent.
  struct Session {
    std::int64_t id;
    std::uint64_t sequence = 0;
    Payload unanswered = {};  // The last write, while its outcome is unknown.
  };
  // Receives the state machine's result.
  using Then = std::function<void(const kv::KvResult& result)>;

  // Ends the current request, whatever its outcome, and schedules the next.
  void Rest();
  void Begin();
  void Choose();

  void Read();
  void Put();
  void Delete();
  void Swap();
  void Txn();
  void Compact();
  void Grant();
  void Renew();
  void Revoke();
  void OpenSession();
  void Administer();
  // Sends a write, sometimes in the session.
  void Write(kv::CommandKind kind, const google::protobuf::MessageLite& request, std::string value = {});
  void SendInSession();
  void Propose(kv::CommandKind kind, const google::protobuf::MessageLite& request, std::string value = {},
               Then then = {});
  void Send(kv::CommandKind kind, Payload command, std::string value, Then then);

  [[nodiscard]] std::string Key();
  [[nodiscard]] std::string Value();

  const std::uint64_t number_;
  Cluster& cluster_;
  bool runs_ = false;
  bool asks_ = false;
  std::uint64_t turn_ = 0;  // Identifies the current request.
  std::uint64_t at_ = 0;    // The member that received it.
  std::uint64_t values_ = 0;
  std::uint64_t leases_ = 0;
  std::optional<Held> lease_;
  std::optional<Session> session_;
  std::uint64_t sessions_ = 0;
  std::uint64_t login_revision_ = 0;  // At first 0, as with a certificate.
};

}  // namespace cairn::sim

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

// Does one thing after the other, through any member: reads, writes, transactions, and leases that it keeps
// alive, gives back or forgets. Some writes stand in a session and are sent until they are answered. The
// Referee judges every answer.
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
  // Of the cluster, so that a write can be sent again.
  struct Session {
    std::int64_t id;
    std::uint64_t sequence = 0;
    Payload unanswered = {};  // The last write, if nobody has said what became of it.
  };
  // Sees what the state machine has answered.
  using Then = std::function<void(const kv::KvResult& result)>;

  // Ends the present request, whatever becomes of it, and begins the next after a while.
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
  // A write, now and then in the session.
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
  bool asks_ = false;       // A request is under way.
  std::uint64_t turn_ = 0;  // Which one.
  std::uint64_t at_ = 0;    // The member that was asked.
  std::uint64_t values_ = 0;
  std::uint64_t leases_ = 0;
  std::optional<Held> lease_;
  std::optional<Session> session_;
  std::uint64_t sessions_ = 0;
  std::uint64_t login_revision_ = 0;  // At first 0, as with a certificate.
};

}  // namespace cairn::sim

#pragma once

#include <absl/status/status.h>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "kv/model/command.h"
#include "raft/replica/priority.h"

namespace cairn::raft {
struct UnaryRequest;
}

namespace cairn::kv::api {

struct Backend;
class KeyFinder;
class ServerCall;
class StreamDriver;
class Task;
class UnaryCall;

// The access that a request needs while auth is enabled.
enum class AccessLevel : std::uint8_t {
  kNothing,
  kUser,
  // A user with permission for the request's keys. The applier checks writes. A handler that reads must state
  // a Requirement, or its response is replaced by a denial.
  kPermission,
  kPerWatch,  // As kPermission, but a denial cancels one watch and leaves the stream open.
  kBackup,    // This and the next: root, or a user with that right (kv/auth/rights.h).
  kOnCall,
  kRoot,
};

// What a call or a background job needs of its cluster; each value includes those before it. A cluster
// usually offers all of it. One that still gets its state from elsewhere offers less (Gate).
enum class Needs : std::uint8_t {
  kNone,
  kClients,    // The member may serve clients, though it may not know the users yet.
  kUsers,      // Users and roles, without which every client would have root's rights.
  kData,       // A complete state, as this cluster has it.
  kKeys,       // The same, but read barriers also cover the cluster that the keys come from.
  kAuthority,  // No other cluster decides on the state.
};

// Fails, with the error for the client, unless the member offers that now. Any thread; must not block.
using Gate = std::function<absl::Status(Needs)>;

enum class RpcType : std::uint8_t { kUnary, kServerStream, kBidiStream };

// What a stream does while the member drains.
enum class OnDrain : std::uint8_t {
  kAborts,
  kFinishes,
  kFinishesIfShort,  // As a single renewal, or a lock that is free.
};

namespace services {
inline constexpr std::string_view kKv = "etcdserverpb.KV";
inline constexpr std::string_view kLease = "etcdserverpb.Lease";
inline constexpr std::string_view kAuth = "etcdserverpb.Auth";
}  // namespace services

// Has no default, so that a row without it does not compile.
class StatedAccess {
 public:
  StatedAccess(AccessLevel level) : level_(level) {}  // NOLINT(google-explicit-constructor)
  operator AccessLevel() const { return level_; }     // NOLINT(google-explicit-constructor)

 private:
  AccessLevel level_;
};

// These run on a poller or on the peer port's thread, and must not block.
using UnaryHandler = std::function<Task(UnaryCall&)>;  // Returns an error, or the result of Respond().
using StreamHandler = std::function<std::unique_ptr<StreamDriver>(ServerCall&)>;
using PeerHandler = std::function<void(Backend&, raft::UnaryRequest)>;

using FindKeys = std::function<void(std::string_view request, KeyFinder&)>;

// All that the server knows of one RPC. Its texts are literals.
struct Method {
  [[nodiscard]] raft::Priority priority() const {
    return urgent ? raft::Priority::kUrgent : raft::Priority::kOrdinary;
  }
  // Whether a stream's limits and shutdown apply.
  [[nodiscard]] bool is_served_as_stream() const { return stream != nullptr; }
  // Unary on the wire, but may wait indefinitely (QueueCall).
  [[nodiscard]] bool waits() const { return type == RpcType::kUnary && is_served_as_stream(); }

  std::string_view path;  // "/package.Service/Name"
  StatedAccess access;
  Needs needs = Needs::kAuthority;
  std::vector<std::string_view> json = {};  // Its routes in the gateway, below /v3/.
  RpcType type = RpcType::kUnary;

  bool audited = false;     // Recorded whatever its result. Denials always are.
  FindKeys keys = nullptr;  // For --audit-prefix; see KeysIn().

  bool reads = false;                  // Changes no state.
  bool in_session = false;             // A single command, which a session can deduplicate.
  bool urgent = false;                 // Health, keepalives and maintenance: uses the reserves.
  bool allowed_on_learner = false;     // For Range, only if serializable.
  bool allowed_in_quarantine = false;  // Operators need it to diagnose corruption.
  bool allowed_at_start = false;       // The StartGate does not hold it, nor those allowed in quarantine.
  // A stalled member forwards its first requests before it ends the stream, since the client may know no
  // other.
  bool forwarded_when_stalled = false;
  OnDrain on_drain = OnDrain::kAborts;

  // It takes long on a healthy member: it waits for other members, scans the store, or hashes a password.
  bool slow = false;
  bool reports_key = false;  // The load and the slow log show its FirstKeyIn().
  bool monitors = false;     // Tools repeat it, so it is left out of the load and the slow log.

  // The client port serves it with one of the first two, and the peer port with the last.
  UnaryHandler unary = nullptr;
  StreamHandler stream = nullptr;
  // The peer port takes no tokens. This reads the user that a peer acts for; without it there is none.
  Principal (*user_of_peer)(const raft::UnaryRequest&) = nullptr;
  PeerHandler peer = nullptr;

  // MethodTable::Add() sets these.
  std::string_view service = {};
  std::string_view name = {};
  std::size_t index = 0;  // Below MethodTable::kMaxMethods; not stable across versions.
};

// The RPCs of both ports. Each module adds its own rows before a port opens. From then on the table is
// constant, and any thread may read it.
class MethodTable {
 public:
  static constexpr std::size_t kMaxMethods = 128;

  void Add(Method method);

  // These return null unless that port serves the path.
  [[nodiscard]] const Method* Find(std::string_view path) const;
  [[nodiscard]] const Method* FindForPeer(std::string_view path) const;
  [[nodiscard]] const Method* FindJson(std::string_view route) const;

  [[nodiscard]] const std::vector<const Method*>& of_clients() const { return of_clients_; }
  // For a feature that puts itself before the handlers of other modules.
  [[nodiscard]] std::deque<Method>& rows() { return rows_; }

 private:
  using Index = std::unordered_map<std::string_view, const Method*>;

  std::deque<Method> rows_;
  std::vector<const Method*> of_clients_;
  Index by_path_;
  Index by_peer_path_;
  Index by_route_;
};

std::string_view RpcTypeName(RpcType type);  // As in etcd's metrics: "unary", "server_stream", "bidi_stream".

}  // namespace cairn::kv::api

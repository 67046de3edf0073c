#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "raft/replica/priority.h"

namespace cairn::kv::api {

enum class RpcType : std::uint8_t { kUnary, kServerStream, kBidiStream };

// What a stream does while the member drains.
enum class OnDrain : std::uint8_t {
  kAborts,
  kFinishes,
  kFinishesIfShort,  // As a single renewal, or a lock that is free.
};

// The service names on the wire.
namespace services {
inline constexpr std::string_view kKv = "etcdserverpb.KV";
inline constexpr std::string_view kLease = "etcdserverpb.Lease";
inline constexpr std::string_view kCluster = "etcdserverpb.Cluster";
inline constexpr std::string_view kMaintenance = "etcdserverpb.Maintenance";
inline constexpr std::string_view kAuth = "etcdserverpb.Auth";
inline constexpr std::string_view kLock = "v3lockpb.Lock";
inline constexpr std::string_view kElection = "v3electionpb.Election";
inline constexpr std::string_view kMembers = "cairn.v1.Members";  // This and the following are cairn's own.
inline constexpr std::string_view kIntegrity = "cairn.v1.Integrity";
inline constexpr std::string_view kSession = "cairn.v1.Session";
inline constexpr std::string_view kDiagnosis = "cairn.v1.Diagnosis";
inline constexpr std::string_view kMigration = "cairn.v1.Migration";
inline constexpr std::string_view kHistory = "cairn.v1.History";
inline constexpr std::string_view kSpace = "cairn.v1.Space";
inline constexpr std::string_view kTokens = "cairn.v1.Tokens";
}  // namespace services

// One RPC of the client port.
struct MethodInfo {
  std::string_view service;
  std::string_view name;
  RpcType type = RpcType::kUnary;
  bool waits = false;                  // Unary, but may wait indefinitely (QueueCall).
  bool allowed_on_learner = false;     // For Range, only if serializable.
  bool allowed_in_quarantine = false;  // Operators need it to diagnose corruption.
  bool reads = false;                  // Changes no state.
  bool in_session = false;             // A single command, which a session can deduplicate.
  bool urgent = false;                 // Health, keepalives and maintenance: uses the reserves.
  // A stalled member forwards its first requests before it ends the stream, since the client may know no
  // other.
  bool forwarded_when_stalled = false;
  bool allowed_at_start = false;  // The StartGate does not hold it, nor those allowed in quarantine.
  OnDrain on_drain = OnDrain::kAborts;

  [[nodiscard]] std::string Path() const;  // "/service/name"
  [[nodiscard]] raft::Priority priority() const {
    return urgent ? raft::Priority::kUrgent : raft::Priority::kOrdinary;
  }
  // Whether a StreamDriver serves it, with a stream's limits and shutdown.
  [[nodiscard]] bool is_served_as_stream() const { return type != RpcType::kUnary || waits; }
};

inline constexpr std::size_t kMethods = 71;

// Position in Methods(); not stable across versions.
using MethodIndex = std::size_t;

// The table of all RPCs of the client port.
const std::array<MethodInfo, kMethods>& Methods();

// Looks up "/service/name".
std::optional<MethodIndex> FindMethod(std::string_view path);

// REQUIRES: it exists.
MethodIndex MethodNamed(std::string_view service, std::string_view name);

std::string_view RpcTypeName(RpcType type);  // As in etcd's metrics: "unary", "server_stream", "bidi_stream".

}  // namespace cairn::kv::api

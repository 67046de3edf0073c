#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace cairn::kv::api {

enum class Shape : std::uint8_t { kUnary, kServerStream, kBidiStream };

// One RPC of etcd's API.
// The services of etcd's API, as they are named on the wire.
namespace services {
inline constexpr std::string_view kKv = "etcdserverpb.KV";
inline constexpr std::string_view kLease = "etcdserverpb.Lease";
inline constexpr std::string_view kCluster = "etcdserverpb.Cluster";
inline constexpr std::string_view kMaintenance = "etcdserverpb.Maintenance";
inline constexpr std::string_view kAuth = "etcdserverpb.Auth";
inline constexpr std::string_view kLock = "v3lockpb.Lock";
inline constexpr std::string_view kElection = "v3electionpb.Election";
inline constexpr std::string_view kMembers = "cairn.v1.Members";      // Not etcd's.
inline constexpr std::string_view kIntegrity = "cairn.v1.Integrity";  // The same, as the next.
inline constexpr std::string_view kSession = "cairn.v1.Session";
inline constexpr std::string_view kDiagnosis = "cairn.v1.Diagnosis";
}  // namespace services

struct MethodInfo {
  std::string_view service;
  std::string_view name;
  Shape shape = Shape::kUnary;
  bool waits = false;        // Unary, but its answer may be a long time in coming (QueueCall).
  bool by_learners = false;  // Learners answer it, too; of Range only what is serializable.
  bool by_unfit = false;     // So does a member whose data is wrong: what tells an operator about it.
  bool reads = false;        // It looks at the state and changes nothing.
  bool in_session = false;   // A client may ask for it again in a session: it is one command.
  bool urgent = false;       // A sign of life: still taken when others are too many.

  [[nodiscard]] std::string Path() const;  // "/service/name"
  // By a StreamDriver, with the limits and the end of a stream.
  [[nodiscard]] bool is_served_as_stream() const { return shape != Shape::kUnary || waits; }
};

inline constexpr std::size_t kMethods = 60;

// Position in Methods(): the same for the whole life of the process, not across versions.
using MethodIndex = std::size_t;

// Every RPC there is, served or not: so that each has its counters, and a refusal that names it.
const std::array<MethodInfo, kMethods>& Methods();

// Of a path as it comes from the wire.
std::optional<MethodIndex> FindMethod(std::string_view path);

// REQUIRES: it exists.
MethodIndex MethodNamed(std::string_view service, std::string_view name);

std::string_view ShapeName(Shape shape);  // As in etcd's metrics: "unary", "server_stream", "bidi_stream".

}  // namespace cairn::kv::api

#pragma once

#include <absl/status/status.h>

#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "kv/api/protocol/methods.h"

namespace cairn::kv::api {

// RPC counters and histograms. All pollers update them on every call, so they use relaxed atomics and do not
// allocate. Thread-safe.
class RpcMetrics {
 public:
  static constexpr std::size_t kCodes = 17;
  // Seconds; the buckets of grpc_server_handling_seconds.
  static constexpr std::array<double, 11> kBuckets = {.005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10};
  // The buckets of etcd_server_request_duration_seconds.
  static constexpr std::array<double, 14> kRequestBuckets = {.001, .002, .004, .008,  .016,  .032,  .064,
                                                             .128, .256, .512, 1.024, 2.048, 4.096, 8.192};
  // For Served(), which takes this or a Method::index, and so counts these apart from Txn.
  static constexpr std::size_t kReadOnlyTxn = MethodTable::kMaxMethods;
  static constexpr std::size_t kMaxClientVersions = 16;

  void Started(const Method& method) { Add(methods_[method.index].started); }
  void Handled(const Method& method, absl::StatusCode code, std::chrono::nanoseconds duration);
  // A unary request that has passed admission.
  void Served(std::size_t index, bool success, std::chrono::nanoseconds duration);
  void Received(const Method& method, std::size_t bytes) {
    Add(methods_[method.index].messages_received);
    Add(bytes_received_, bytes);
  }
  void Sent(const Method& method, std::size_t bytes) {
    Add(methods_[method.index].messages_sent);
    Add(bytes_sent_, bytes);
  }
  // Counts a request by its client's API version ("" if it sent none).
  void CountClient(RpcType shape, std::string_view version);
  // Counts a call that its client cancelled before the response.
  void CountCancelled() { Add(cancelled_); }
  void CountHealth(bool healthy) { Add(healthy ? health_successes_ : health_failures_); }

  struct PerMethod {
    std::uint64_t started = 0;
    std::array<std::uint64_t, kCodes> handled{};  // By code.
    std::uint64_t messages_received = 0;
    std::uint64_t messages_sent = 0;
    std::array<std::uint64_t, kBuckets.size() + 1> durations{};  // Not cumulative.
    double seconds = 0;
  };
  [[nodiscard]] PerMethod Read(const Method& method) const;

  struct RequestDurations {
    std::array<std::uint64_t, kRequestBuckets.size() + 1> counts{};  // Not cumulative.
    double seconds = 0;
  };
  [[nodiscard]] RequestDurations ReadServed(std::size_t index, bool success) const;

  struct ClientVersion {
    std::string version;
    std::uint64_t unary = 0;
    std::uint64_t stream = 0;
  };
  // The first element is always "unknown".
  [[nodiscard]] std::vector<ClientVersion> ReadClients() const;

  [[nodiscard]] std::uint64_t bytes_received() const { return Get(bytes_received_); }
  [[nodiscard]] std::uint64_t bytes_sent() const { return Get(bytes_sent_); }
  [[nodiscard]] std::uint64_t cancelled() const { return Get(cancelled_); }
  [[nodiscard]] std::uint64_t health_successes() const { return Get(health_successes_); }
  [[nodiscard]] std::uint64_t health_failures() const { return Get(health_failures_); }

 private:
  using Counter = std::atomic<std::uint64_t>;
  static void Add(Counter& counter, std::uint64_t n = 1) { counter.fetch_add(n, std::memory_order_relaxed); }
  static std::uint64_t Get(const Counter& counter) { return counter.load(std::memory_order_relaxed); }

  // Aligned to avoid false sharing between methods.
  struct alignas(64) Counters {
    Counter started{0};
    std::array<Counter, kCodes> handled{};
    Counter messages_received{0};
    Counter messages_sent{0};
    std::array<Counter, kBuckets.size() + 1> durations{};
    Counter nanoseconds{0};
  };
  std::array<Counters, MethodTable::kMaxMethods> methods_;
  struct alignas(64) ServedCounters {
    Counter nanoseconds{0};
    std::array<Counter, kRequestBuckets.size() + 1> counts{};
  };
  std::array<std::array<ServedCounters, 2>, MethodTable::kMaxMethods + 1> served_;  // By method and success.
  Counter bytes_received_{0};
  Counter bytes_sent_{0};
  Counter cancelled_{0};
  Counter health_successes_{0};
  Counter health_failures_{0};

  // A client API version. Clients choose the text, so its length and the number of slots are bounded; others
  // count as unknown. The thread that claims a slot writes it once and then publishes it.
  struct VersionSlot {
    std::atomic<int> state{0};  // 0 free, 1 being written, 2 readable.
    std::array<char, 16> text{};
    std::size_t length = 0;
    Counter unary{0};
    Counter stream{0};
    [[nodiscard]] std::string_view view() const { return {text.data(), length}; }
  };
  VersionSlot* FindVersion(std::string_view version);
  VersionSlot unknown_version_;
  std::array<VersionSlot, kMaxClientVersions> versions_;
};

inline constexpr std::array<std::string_view, RpcMetrics::kCodes> kCodeNames = {
    "OK",       "Canceled",       "Unknown",          "InvalidArgument",   "DeadlineExceeded",
    "NotFound", "AlreadyExists",  "PermissionDenied", "ResourceExhausted", "FailedPrecondition",
    "Aborted",  "OutOfRange",     "Unimplemented",    "Internal",          "Unavailable",
    "DataLoss", "Unauthenticated"};

}  // namespace cairn::kv::api

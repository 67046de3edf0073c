#pragma once

#include <absl/status/status.h>
#include <absl/synchronization/mutex.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "kv/api/port/http2/request_head.h"

namespace cairn::kv::api {

// Takes a member that catches up out of its clients' rotation (docs/adr/0007-requests-wait-for-a-leader.md).
//
// A gRPC balancer uses every connection whose handshake is complete. But a client sends nothing before that,
// so a balancer cannot be told from a probe or from `doctor`. A connection therefore ends with GOAWAY at its
// first call that would have to wait, and the handshake of the connection that replaces it is held.
//
// One for the client port. Thread-safe.
class Diversion {
 public:
  using Clock = std::chrono::steady_clock;

  enum class Mode : std::uint8_t {
    kOff,        // The member serves, or no other is known to.
    kUndecided,  // The first moments of a start. Handshakes are held.
    kOn,         // The member catches up.
  };

  // What a call gets in Mode::kOn, by what its client is known to repeat.
  enum class Action : std::uint8_t {
    kNone,
    kGoaway,         // The call waits here, and the client's later calls go elsewhere.
    kUnprocessed,    // The GOAWAY excludes the call, which gRPC then repeats by itself.
    kRetryGoClient,  // An error that etcd's Go client retries, and the GOAWAY.
    kRetryOwnClient  // An error that cairn's client retries. That client avoids the member by itself.
  };

  // What is known of a client before the handshake.
  struct Client {
    static Client At(std::string_view address, std::uint64_t settings);  // Drops the port.
    friend bool operator==(const Client&, const Client&) = default;

    std::string host;
    std::uint64_t settings = 0;  // A bit for each ID in its first SETTINGS. Libraries differ in them.
  };

  // cairn's client announces this SETTINGS_HEADER_TABLE_SIZE (kv/client/endpoint.cc). Its handshake is never
  // held, since it fails over by itself, and `doctor` must always get through.
  static constexpr std::uint32_t kOwnClientTableSize = 4099;
  // gRPC keeps 256 KiB of a call, with its metadata, in order to repeat it.
  static constexpr std::size_t kMaxRepeatedBytes = 192 << 10;
  // A client reconnects as soon as it has read the GOAWAY, which takes up to four round trips with TLS. A
  // longer time would more often hold another program on its host instead.
  static constexpr std::chrono::seconds kReconnectTime{3};
  static constexpr std::size_t kMaxExpected = 4096;
  // After 20 s gRPC gives a connection up, fails the calls that wait for it, and backs off.
  static constexpr std::chrono::seconds kMaxHold{19};

  // Both are called on any thread, `mode` for every connection and call.
  Diversion(std::function<Mode()> mode, std::function<bool()> is_learner)
      : mode_(std::move(mode)), is_learner_(std::move(is_learner)) {}

  [[nodiscard]] Mode mode() const { return mode_(); }

  [[nodiscard]] Action ActionFor(const RequestHead& call) const;
  [[nodiscard]] static absl::Status ErrorOf(Action action);  // OK if the action has none.

  // Records that a connection of `client` was diverted.
  void ExpectReconnect(Client client, Clock::time_point now) ABSL_LOCKS_EXCLUDED(mu_);
  // Whether a new connection counts as the replacement of a diverted one. Each is replaced once.
  [[nodiscard]] bool TakeReconnect(const Client& client, Clock::time_point now) ABSL_LOCKS_EXCLUDED(mu_);

 private:
  struct Expected {
    Client client;
    Clock::time_point until;
  };

  const std::function<Mode()> mode_;
  const std::function<bool()> is_learner_;
  absl::Mutex mu_;
  std::deque<Expected> expected_ ABSL_GUARDED_BY(mu_);  // Oldest first.
};

}  // namespace cairn::kv::api

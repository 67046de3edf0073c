#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>
#include <poll.h>

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "jepsen/cluster/link.h"
#include "jepsen/cluster/packet_scheduler.h"
#include "raft/base/unique_fd.h"
#include "raft/thread/thread.h"

namespace cairn::jepsen {

// Links made of one TUN device per host, between which packets move as a PacketScheduler decides. Unlike with
// the proxies of network.h, the kernel's retransmissions, timeouts and congestion control are part of the
// test. It needs no netem in the kernel.
//
// Owns one thread. Thread-safe.
class Router final : public Links {
 public:
  // Creates the devices in the caller's network namespace, or returns PermissionDenied. The caller moves them
  // to their hosts and gives them addresses. They disappear with the router.
  static absl::StatusOr<std::unique_ptr<Router>> Create(std::size_t hosts, std::uint64_t seed);
  ~Router() override;

  static std::string DeviceOf(std::size_t host);

  // See PacketScheduler.
  void SetLine(std::size_t host, const LinkRules& rules) ABSL_LOCKS_EXCLUDED(mu_);
  void SetLines(const LinkRules& rules) override ABSL_LOCKS_EXCLUDED(mu_);
  void SetLink(std::size_t from, std::size_t to, const LinkRules& rules) override ABSL_LOCKS_EXCLUDED(mu_);
  void Heal() override ABSL_LOCKS_EXCLUDED(mu_);
  void ForgetConnections(std::size_t host) ABSL_LOCKS_EXCLUDED(mu_);

 private:
  Router(std::vector<UniqueFd> devices, std::uint64_t seed);

  // Router thread only.
  void Loop();
  void Receive(std::size_t host, pollfd& device) ABSL_LOCKS_EXCLUDED(mu_);
  // Returns the timeout for poll().
  int Deliver() ABSL_LOCKS_EXCLUDED(mu_);

  const std::vector<UniqueFd> devices_;
  const UniqueFd stop_;  // An eventfd.
  absl::Mutex mu_;
  PacketScheduler scheduler_ ABSL_GUARDED_BY(mu_);
  Thread thread_;
};

}  // namespace cairn::jepsen

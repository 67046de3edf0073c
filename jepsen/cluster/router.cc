#include "jepsen/cluster/router.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>

#include "raft/base/assert.h"
#include "raft/base/errno_text.h"
#include "raft/thread/thread.h"

namespace cairn::jepsen {
namespace {

// A busy host must not delay the packets of the others.
constexpr int kMaxPacketsPerRound = 64;

}  // namespace

std::string Router::DeviceOf(std::size_t host) { return fmt::format("tun{}", host + 1); }

absl::StatusOr<std::unique_ptr<Router>> Router::Create(std::size_t hosts, std::uint64_t seed) {
  std::vector<UniqueFd> devices;
  for (std::size_t host = 0; host < hosts; ++host) {
    const std::string name = DeviceOf(host);
    ifreq request{};
    request.ifr_flags = IFF_TUN | IFF_NO_PI;
    name.copy(request.ifr_name, IFNAMSIZ - 1);
    UniqueFd device(open("/dev/net/tun", O_RDWR | O_CLOEXEC | O_NONBLOCK));
    if (!device.valid() || ioctl(device.get(), TUNSETIFF, &request) != 0)
      return absl::PermissionDeniedError(
          fmt::format("cannot create the TUN device {}: {}", name, ErrnoText(errno)));
    devices.push_back(std::move(device));
  }
  return std::unique_ptr<Router>(new Router(std::move(devices), seed));
}

Router::Router(std::vector<UniqueFd> devices, std::uint64_t seed)
    : devices_(std::move(devices)), stop_(eventfd(0, EFD_CLOEXEC)), scheduler_(devices_.size(), seed) {
  CAIRN_ASSERT(stop_.valid(), "no eventfd: errno {}", errno);
  thread_ = Thread("torture-router", [this] { Loop(); });
}

Router::~Router() {
  eventfd_write(stop_.get(), 1);
  thread_.Stop();
}

void Router::SetLine(std::size_t host, const LinkRules& rules) {
  const absl::MutexLock lock(&mu_);
  scheduler_.SetLine(host, rules);
}

void Router::SetLines(const LinkRules& rules) {
  for (std::size_t host = 0; host < devices_.size(); ++host) SetLine(host, rules);
}

void Router::SetLink(std::size_t from, std::size_t to, const LinkRules& rules) {
  const absl::MutexLock lock(&mu_);
  scheduler_.SetLink(from, to, rules);
}

void Router::Heal() {
  const absl::MutexLock lock(&mu_);
  scheduler_.Heal();
}

void Router::ForgetConnections(std::size_t host) {
  const absl::MutexLock lock(&mu_);
  scheduler_.ForgetConnections(host);
}

// ---- Router thread ----

void Router::Loop() {
  std::vector<pollfd> events;
  for (const UniqueFd& device : devices_)
    events.push_back({.fd = device.get(), .events = POLLIN, .revents = 0});
  events.push_back({.fd = stop_.get(), .events = POLLIN, .revents = 0});
  while (events.back().revents == 0) {
    if (poll(events.data(), events.size(), Deliver()) <= 0) continue;
    for (std::size_t host = 0; host < devices_.size(); ++host) {
      if (events[host].revents != 0) Receive(host, events[host]);
    }
  }
}

void Router::Receive(std::size_t host, pollfd& device) {
  std::array<char, 64 << 10> buffer;
  for (int i = 0; i < kMaxPacketsPerRound; ++i) {
    const ssize_t got = read(device.fd, buffer.data(), buffer.size());
    if (got < 0) {
      // A device that was deleted with its namespace would end every poll() at once.
      if (errno == EBADFD) device.fd = -1;
      return;
    }
    const absl::MutexLock lock(&mu_);
    scheduler_.Send(host, {buffer.data(), static_cast<std::size_t>(got)}, std::chrono::steady_clock::now());
  }
}

int Router::Deliver() {
  absl::ReleasableMutexLock lock(&mu_);
  const std::vector<PacketScheduler::Delivery> arrived = scheduler_.Advance(std::chrono::steady_clock::now());
  const std::optional<Link::Time> next = scheduler_.next_event();
  lock.Release();
  for (const auto& [to, packet] : arrived) {
    // A device that is down loses the packet.
    [[maybe_unused]] const ssize_t written = write(devices_[to].get(), packet.data(), packet.size());
  }
  if (!next) return -1;
  // Whole milliseconds let one wakeup serve many packets.
  const auto wait = std::chrono::ceil<std::chrono::milliseconds>(*next - std::chrono::steady_clock::now());
  return std::max(0, static_cast<int>(wait.count()));
}

}  // namespace cairn::jepsen

#include "cmd/cairnd/stop_signal.h"

#include <fmt/format.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdint>
#include <system_error>

#include "raft/base/assert.h"

namespace cairn::kv::node {
namespace {

// `catching` holds the eventfd that the handler writes to, or one of these values, which make it exit.
// Global, because a signal handler takes no context.
constexpr int kStarting = -1;
constexpr int kStopping = -2;
std::atomic<int> catching{kStarting};
static_assert(std::atomic<int>::is_always_lock_free, "a handler may use nothing else");

std::atomic<bool> hangup{false};
std::atomic<bool> signalled{false};

// Uses a handler instead of blocking the signals: threads created before CatchNext() would inherit the mask,
// and a blocked signal could not end the process while the main thread waits for the disk.
void OnSignal(int /*signal*/) {
  const bool first = !signalled.exchange(true);
  const int raised = catching.load();
  if (raised == kStopping && first) return;  // It asks for the stop that the member has begun by itself.
  if (raised < 0) _exit(raised == kStarting ? 0 : 1);
  const int interrupted = errno;
  const std::uint64_t one = 1;
  // The write fails only if the eventfd is already signalled.
  [[maybe_unused]] const ssize_t written = write(raised, &one, sizeof(one));
  errno = interrupted;
}

void MaskHandledSignals(int how) {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int each : {SIGTERM, SIGINT, SIGHUP}) sigaddset(&signals, each);
  pthread_sigmask(how, &signals, nullptr);
}

}  // namespace

absl::StatusOr<std::unique_ptr<StopSignal>> StopSignal::Create() {
  // Writing to a closed client connection must not end the process.
  struct sigaction ignore{};
  ignore.sa_handler = SIG_IGN;
  sigaction(SIGPIPE, &ignore, nullptr);

  const int raised = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  if (raised < 0) {
    return absl::InternalError(
        fmt::format("cannot wait for signals: {}", std::generic_category().message(errno)));
  }
  struct sigaction action{};
  action.sa_handler = &OnSignal;
  action.sa_flags = SA_RESTART;
  catching.store(kStarting);
  sigaction(SIGTERM, &action, nullptr);
  sigaction(SIGINT, &action, nullptr);
  action.sa_handler = [](int /*signal*/) { hangup.store(true); };
  sigaction(SIGHUP, &action, nullptr);
  MaskHandledSignals(SIG_UNBLOCK);
  return std::unique_ptr<StopSignal>(new StopSignal(raised));
}

StopSignal::~StopSignal() {
  signalled.store(true);  // Nothing is left to act on a first signal.
  ExitOnSecond();
}

void StopSignal::BlockUntilCreate() { MaskHandledSignals(SIG_BLOCK); }

void StopSignal::CatchNext() { catching.store(raised_.get()); }

bool StopSignal::Wait(std::chrono::milliseconds timeout) {
  pollfd descriptor{.fd = raised_.get(), .events = POLLIN, .revents = 0};
  // The signal itself may interrupt the first poll.
  int ready = poll(&descriptor, 1, static_cast<int>(timeout.count()));
  if (ready < 0) ready = poll(&descriptor, 1, 0);
  return ready > 0;
}

bool StopSignal::TakeHangup() { return hangup.exchange(false); }

void StopSignal::Raise() {
  const std::uint64_t one = 1;
  const ssize_t written = write(raised_.get(), &one, sizeof(one));
  CAIRN_ASSERT(written == sizeof(one) || errno == EAGAIN, "written={}", written);
}

void StopSignal::ExitOnSecond() { catching.store(kStopping); }

bool StopSignal::Reset() {
  catching.store(kStarting);
  eventfd_t count = 0;
  eventfd_read(raised_.get(), &count);
  return !signalled.load();
}

}  // namespace cairn::kv::node

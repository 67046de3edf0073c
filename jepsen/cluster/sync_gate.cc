#include "jepsen/cluster/sync_gate.h"

#include <fmt/format.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstddef>
#include <cstring>
#include <filesystem>
#include <string>
#include <system_error>
#include <vector>

#include "raft/base/assert.h"
#include "raft/base/unique_fd.h"
#include "raft/thread/thread.h"

// Missing from the headers of Linux before 5.19.
#ifndef SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV
#define SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV (1UL << 5)
#endif

namespace cairn::jepsen {
namespace {

using Clock = std::chrono::steady_clock;
using std::chrono::milliseconds;

// The longest delay from opening the gate to releasing blocked calls.
constexpr milliseconds kGatePollInterval{10};

constexpr std::uint32_t kNotify = SECCOMP_RET_USER_NOTIF;
constexpr auto kCalls = std::to_array<std::uint32_t>(
    {__NR_fsync, __NR_fdatasync, __NR_sync_file_range, __NR_msync, __NR_syncfs, __NR_sync});

// A BPF program that notifies for kCalls and allows the rest. It omits the architecture check, since the
// servers are native binaries.
constexpr auto MakeFilter() {
  std::array<sock_filter, kCalls.size() + 3> filter{};
  filter[0] = BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr));
  for (std::size_t i = 0; i < kCalls.size(); ++i) {
    const auto to_the_end = static_cast<std::uint8_t>(kCalls.size() - i);
    filter[i + 1] = BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, kCalls[i], to_the_end, 0);
  }
  filter[kCalls.size() + 1] = BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW);
  filter[kCalls.size() + 2] = BPF_STMT(BPF_RET | BPF_K, kNotify);
  return filter;
}
constexpr auto kFilter = MakeFilter();

// Passes a descriptor over a socket. It points into itself, so it must not be copied.
struct DescriptorMessage {
  char byte = 0;
  iovec data{.iov_base = &byte, .iov_len = 1};
  alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(int))> control{};
  msghdr header{.msg_name = nullptr,
                .msg_namelen = 0,
                .msg_iov = &data,
                .msg_iovlen = 1,
                .msg_control = control.data(),
                .msg_controllen = control.size(),
                .msg_flags = 0};
};

bool SendDescriptor(int socket, int descriptor) {
  DescriptorMessage storage;
  msghdr& message = storage.header;
  cmsghdr* const header = CMSG_FIRSTHDR(&message);
  header->cmsg_level = SOL_SOCKET;
  header->cmsg_type = SCM_RIGHTS;
  header->cmsg_len = CMSG_LEN(sizeof(int));
  std::memcpy(CMSG_DATA(header), &descriptor, sizeof(int));
  return sendmsg(socket, &message, 0) == 1;
}

// Returns -1 if the peer closed the socket without sending one.
int ReceiveDescriptor(int socket) {
  DescriptorMessage storage;
  msghdr& message = storage.header;
  if (recvmsg(socket, &message, MSG_CMSG_CLOEXEC) != 1 || CMSG_FIRSTHDR(&message) == nullptr) return -1;
  int descriptor = -1;
  std::memcpy(&descriptor, CMSG_DATA(CMSG_FIRSTHDR(&message)), sizeof(int));
  return descriptor;
}

// Resumes or fails a blocked call. The ioctl fails harmlessly if the process was killed.
void Respond(int listener, std::uint64_t id, int error) {
  seccomp_notif_resp response{};
  response.id = id;
  response.error = -error;
  if (error == 0) response.flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE;
  ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &response);
}

// The time until the oldest call has waited a positive `delay_ms`, at most kGatePollInterval.
timespec UntilNextPoll(Clock::time_point oldest, int delay_ms) {
  std::chrono::nanoseconds left = kGatePollInterval;
  if (delay_ms > 0) left = std::clamp(oldest + milliseconds(delay_ms) - Clock::now(), {}, left);
  return {.tv_sec = 0, .tv_nsec = left.count()};
}

bool SyncsPathWith(const seccomp_notif& call, const char* part) {
  std::error_code gone;
  const std::string link = fmt::format("/proc/{}/fd/{}", call.pid, call.data.args[0]);
  return std::filesystem::read_symlink(link, gone).native().find(part) != std::string::npos;
}

}  // namespace

SyncGate::~SyncGate() { thread_.Stop(); }

SyncGate::Handover SyncGate::Prepare() {
  std::array<int, 2> sockets{};
  const int made = socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, sockets.data());
  CAIRN_ASSERT(made == 0, "no socket pair: errno {}", errno);
  return {.parent = sockets[0], .child = sockets[1]};
}

bool SyncGate::Install(const Handover& handover) {
  // An unprivileged process needs no_new_privs to install a filter.
  if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0) return false;
  const sock_fprog program{.len = kFilter.size(), .filter = const_cast<sock_filter*>(kFilter.data())};
  // WAIT_KILLABLE_RECV keeps signals, which Go sends itself often, from restarting a blocked call.
  const auto listener = static_cast<int>(
      syscall(__NR_seccomp, SECCOMP_SET_MODE_FILTER,
              SECCOMP_FILTER_FLAG_NEW_LISTENER | SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV, &program));
  return listener >= 0 && SendDescriptor(handover.child, listener);
}

absl::Status SyncGate::Attach(const Handover& handover) {
  close(handover.child);
  UniqueFd listener(ReceiveDescriptor(handover.parent));
  close(handover.parent);
  if (!listener.valid())
    return absl::UnimplementedError("cannot intercept fsync: this kernel lacks seccomp notifications");
  thread_.Stop();
  thread_ = Thread("torture-sync", [this, fd = std::move(listener)] { Loop(fd.get()); });
  return absl::OkStatus();
}

void SyncGate::Loop(int listener) {
  struct Waiting {
    seccomp_notif call;
    Clock::time_point since;
  };
  std::vector<Waiting> waiting;
  while (true) {
    pollfd events{.fd = listener, .events = POLLIN, .revents = 0};
    const timespec timeout = waiting.empty()
                                 ? timespec{}
                                 : UntilNextPoll(waiting.front().since, holds() ? kClosed : delay_ms_.load());
    ppoll(&events, 1, waiting.empty() ? nullptr : &timeout, nullptr);
    if ((events.revents & POLLIN) != 0) {
      seccomp_notif call{};
      if (ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &call) == 0) waiting.push_back({call, Clock::now()});
      if (const char* part = trigger_; part != nullptr && SyncsPathWith(call, part)) {
        trigger_.compare_exchange_strong(part, kHolding);
      }
    } else if ((events.revents & (POLLHUP | POLLERR)) != 0) {
      break;  // The process has exited.
    }
    const int delay = delay_ms_;
    const char* const closed_for = closed_for_;
    if (holds()) continue;
    std::erase_if(waiting, [&](const Waiting& one) {
      if (delay == kClosed && (closed_for == nullptr || SyncsPathWith(one.call, closed_for))) return false;
      if (delay > 0 && Clock::now() < one.since + milliseconds(delay)) return false;
      Respond(listener, one.call.id, delay == kFailing ? EIO : 0);
      return true;
    });
  }
}

}  // namespace cairn::jepsen

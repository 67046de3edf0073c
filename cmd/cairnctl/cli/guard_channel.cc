#include "cmd/cairnctl/cli/guard_channel.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/uio.h>

#include <array>
#include <cerrno>

#include "raft/base/errno_text.h"

namespace cairn::ctl {
namespace {

constexpr std::size_t kFixedBytes = sizeof(GuardMessage::kind) + sizeof(GuardMessage::number);

// Both ends are the same program, so a packet holds the fields as they are in memory.
std::array<iovec, 3> FieldsOf(GuardMessage& message) {
  return {{{.iov_base = &message.kind, .iov_len = sizeof(message.kind)},
           {.iov_base = &message.number, .iov_len = sizeof(message.number)},
           {.iov_base = message.text.data(), .iov_len = message.text.size()}}};
}

// If cairnctl was started without a standard stream, its output must not end up in the socket.
UniqueFd AboveStandardStreams(const UniqueFd& fd) {
  return UniqueFd(fcntl(fd.get(), F_DUPFD_CLOEXEC, STDERR_FILENO + 1));
}

}  // namespace

absl::StatusOr<std::pair<GuardChannel, GuardChannel>> GuardChannel::OpenPair() {
  std::array<int, 2> ends{};
  if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends.data()) == 0) {
    UniqueFd first = AboveStandardStreams(UniqueFd(ends[0]));
    UniqueFd second = AboveStandardStreams(UniqueFd(ends[1]));
    if (first.valid() && second.valid())
      return std::pair(GuardChannel(std::move(first)), GuardChannel(std::move(second)));
  }
  return absl::UnavailableError(fmt::format("cannot create a socket pair: {}", ErrnoText(errno)));
}

void GuardChannel::Send(const GuardMessage& message) const {
  GuardMessage copy = message;
  std::array fields = FieldsOf(copy);
  msghdr packet{};
  packet.msg_iov = fields.data();
  packet.msg_iovlen = fields.size();
  while (sendmsg(fd(), &packet, MSG_NOSIGNAL) < 0 && errno == EINTR) continue;
}

std::optional<GuardMessage> GuardChannel::Receive() const {
  const ssize_t size = TEMP_FAILURE_RETRY(recv(fd(), nullptr, 0, MSG_PEEK | MSG_TRUNC));
  if (std::cmp_less(size, kFixedBytes)) return std::nullopt;
  GuardMessage message{.text = std::string(static_cast<std::size_t>(size) - kFixedBytes, '\0')};
  const std::array fields = FieldsOf(message);
  if (readv(fd(), fields.data(), static_cast<int>(fields.size())) != size) return std::nullopt;
  return message;
}

}  // namespace cairn::ctl

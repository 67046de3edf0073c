#include "cmd/cairnctl/launcher/supervisor_socket.h"

#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <string>

#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr timeval kSupervisorTimeout{.tv_sec = 30, .tv_usec = 0};
constexpr std::size_t kMaxSupervisorMessageBytes = 64 << 10;

// Calls bind() or connect() on a new socket. Invalid if that fails.
UniqueFd OpenSupervisorSocket(const std::filesystem::path& directory, decltype(&connect) attach) {
  struct stat file{};
  if (stat(directory.c_str(), &file) != 0) return {};
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  fmt::format("cairn-cluster-{}-{}", file.st_dev, file.st_ino)
      .copy(&address.sun_path[1], sizeof(address.sun_path) - 1);
  UniqueFd made(socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0));
  setsockopt(made.get(), SOL_SOCKET, SO_SNDTIMEO, &kSupervisorTimeout, sizeof(kSupervisorTimeout));
  if (attach(made.get(), reinterpret_cast<const sockaddr*>(&address), sizeof(address)) != 0) return {};
  return made;
}

std::optional<uid_t> UserAtOtherEnd(int socket) {
  ucred peer{};
  socklen_t size = sizeof(peer);
  if (getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0) return std::nullopt;
  return peer.uid;
}

}  // namespace

absl::StatusOr<UniqueFd> ListenAsSupervisor(const std::filesystem::path& directory) {
  UniqueFd listener = OpenSupervisorSocket(directory, bind);
  if (listener.valid() && listen(listener.get(), SOMAXCONN) == 0) return listener;
  return absl::ErrnoToStatus(errno, "cannot open the socket of the cluster in " + directory.string());
}

UniqueFd AcceptCaller(int listener) {
  UniqueFd caller(accept4(listener, nullptr, nullptr, SOCK_CLOEXEC));
  const std::optional<uid_t> user = UserAtOtherEnd(caller.get());
  if (user != geteuid() && user != uid_t{0}) caller.reset();
  return caller;
}

void SendMessage(int socket, const google::protobuf::MessageLite& message) {
  const std::string packet = "M" + message.SerializeAsString();  // An empty packet would read as the end.
  send(socket, packet.data(), packet.size(), MSG_NOSIGNAL);
}

bool ReceiveMessage(int socket, google::protobuf::MessageLite& message) {
  setsockopt(socket, SOL_SOCKET, SO_RCVTIMEO, &kSupervisorTimeout, sizeof(kSupervisorTimeout));
  std::string packet(kMaxSupervisorMessageBytes, '\0');
  const ssize_t size = TEMP_FAILURE_RETRY(recv(socket, packet.data(), packet.size(), 0));
  return size > 0 && message.ParseFromArray(&packet[1], static_cast<int>(size - 1));
}

absl::StatusOr<v1::SupervisorResponse> ReceiveResponse(int socket) {
  v1::SupervisorResponse response;
  if (!ReceiveMessage(socket, response))
    return absl::AbortedError("the cluster's supervisor, the process cairn-cluster, did not respond");
  if (response.code() != 0)
    return absl::Status(static_cast<absl::StatusCode>(response.code()), response.error());
  return response;
}

absl::StatusOr<std::optional<v1::SupervisorResponse>> CallSupervisor(const std::filesystem::path& directory,
                                                                     const v1::SupervisorRequest& request) {
  const UniqueFd supervisor = OpenSupervisorSocket(directory, connect);
  if (!supervisor.valid()) return std::optional<v1::SupervisorResponse>();
  if (geteuid() != 0 && UserAtOtherEnd(supervisor.get()) != geteuid())
    return absl::PermissionDeniedError(
        fmt::format("another user runs the cluster in {}", directory.string()));
  SendMessage(supervisor.get(), request);
  CAIRN_ASSIGN_OR_RETURN(v1::SupervisorResponse response, ReceiveResponse(supervisor.get()));
  return std::optional(std::move(response));
}

}  // namespace cairn::ctl

#include "kv/api/port/net/unix_listener.h"

#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include <cerrno>

#include "raft/base/errno_text.h"

namespace cairn::kv::api {

absl::StatusOr<UniqueFd> ListenOnUnixSocket(const std::string& path, int backlog) {
  const auto failure = [&path](int error) {
    return absl::Status(
        error == EADDRINUSE ? absl::StatusCode::kUnavailable : absl::StatusCode::kInvalidArgument,
        fmt::format("cannot listen on {}: {}", path, ErrnoText(error)));
  };
  sockaddr_un name{};
  name.sun_family = AF_UNIX;
  if (path.size() >= sizeof(name.sun_path)) return failure(ENAMETOOLONG);
  path.copy(name.sun_path, path.size());
  const auto* const address = reinterpret_cast<const sockaddr*>(&name);
  constexpr int kType = SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC;

  struct stat file{};
  if (::lstat(path.c_str(), &file) == 0 && S_ISSOCK(file.st_mode)) {
    const UniqueFd probe(::socket(AF_UNIX, kType, 0));
    if (::connect(probe.get(), address, sizeof(name)) != 0 && errno == ECONNREFUSED) ::unlink(path.c_str());
  }
  UniqueFd socket(::socket(AF_UNIX, kType, 0));
  if (!socket.valid() || ::bind(socket.get(), address, sizeof(name)) != 0 ||
      ::listen(socket.get(), backlog) != 0)
    return failure(errno);
  return socket;
}

}  // namespace cairn::kv::api

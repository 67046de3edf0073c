#pragma once

#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <memory>
#include <string>

#include "kv/api/port/net/socket.h"
#include "raft/base/assert.h"

namespace cairn::kv::api {

// A server's Socket, and the client's end of it. Never blocks.
struct SocketPair {
  static constexpr int kBufferBytes = 64 << 10;  // Linux doubles it.

  SocketPair() {
    std::array<int, 2> ends{};
    const int result = ::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends.data());
    CAIRN_ASSERT(result == 0, "socketpair: errno {}", errno);
    for (const int end : ends) ::setsockopt(end, SOL_SOCKET, SO_SNDBUF, &kBufferBytes, sizeof(kBufferBytes));
    client.reset(ends[0]);
    server = std::make_unique<Socket>(UniqueFd(ends[1]));
  }

  // Each moves at most `limit` bytes, and returns whether it moved any.
  bool Send(std::size_t limit = kBufferBytes) {
    const ssize_t sent = ::send(client.get(), unsent.data(), std::min(limit, unsent.size()), MSG_NOSIGNAL);
    if (sent > 0) unsent.erase(0, static_cast<std::size_t>(sent));
    return sent > 0;
  }
  bool Receive(std::size_t limit = kBufferBytes) {
    std::array<char, kBufferBytes> buffer;
    const ssize_t got = ::recv(client.get(), buffer.data(), std::min(limit, buffer.size()), 0);
    if (got > 0) received.append(buffer.data(), static_cast<std::size_t>(got));
    ended = got == 0 || (got < 0 && errno != EAGAIN);
    return got > 0;
  }

  std::unique_ptr<Socket> server;
  UniqueFd client;
  std::string unsent;
  std::string received;
  bool ended = false;  // The client has read to the end.
};

}  // namespace cairn::kv::api

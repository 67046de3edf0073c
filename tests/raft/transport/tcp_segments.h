#pragma once

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <array>
#include <cstdint>
#include <filesystem>
#include <string>

namespace cairn::raft::testing {

// Segments with data that this process's open sockets have sent from the local `port`.
inline std::uint32_t SegmentsSentFrom(int port) {
  // glibc's tcp_info ends before this field, and the kernel's header conflicts with glibc's.
  constexpr std::size_t kDataSegmentsOut = 39;
  std::uint32_t segments = 0;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd")) {
    const int fd = std::stoi(entry.path().filename().string());
    sockaddr_in6 address{};  // IPv4 has its port in the same place.
    socklen_t size = sizeof(address);
    if (::getsockname(fd, reinterpret_cast<sockaddr*>(&address), &size) != 0 ||
        ntohs(address.sin6_port) != port)
      continue;
    std::array<std::uint32_t, kDataSegmentsOut + 1> info{};
    size = sizeof(info);
    if (::getsockopt(fd, IPPROTO_TCP, TCP_INFO, info.data(), &size) == 0) segments += info[kDataSegmentsOut];
  }
  return segments;
}

}  // namespace cairn::raft::testing

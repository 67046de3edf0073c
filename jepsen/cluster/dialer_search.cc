#include "jepsen/cluster/dialer_search.h"

#include <fmt/format.h>

#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <system_error>

namespace cairn::jepsen {
namespace {

// proc(5): addresses are hexadecimal, in the byte order of the machine.
std::string LoopbackAddress(std::uint16_t port) { return fmt::format("0100007F:{:04X}", port); }

// Returns "socket:[INODE]", the link target in /proc/PID/fd.
std::string SocketBetween(std::uint16_t port, std::uint16_t to_port) {
  const std::string from = LoopbackAddress(port);
  const std::string to = LoopbackAddress(to_port);
  // gRPC dials IPv4 addresses from IPv6 sockets; a mapped address ends with the IPv4 address.
  for (const char* const path : {"/proc/self/net/tcp", "/proc/self/net/tcp6"}) {
    std::ifstream table(path);
    for (std::string line; std::getline(table, line);) {
      if (line.find(from) == std::string::npos) continue;  // Avoids parsing most lines.
      std::istringstream fields(line);
      std::string slot, local, remote, state, queues, timer, retransmits, user, timeout, inode;
      fields >> slot >> local >> remote >> state >> queues >> timer >> retransmits >> user >> timeout >>
          inode;
      if (local.ends_with(from) && remote.ends_with(to)) return fmt::format("socket:[{}]", inode);
    }
  }
  return "";
}

bool Has(pid_t process, const std::string& socket) {
  std::error_code error;
  for (std::filesystem::directory_iterator entry(fmt::format("/proc/{}/fd", process), error), end;
       !error && entry != end; entry.increment(error)) {
    std::error_code gone;  // The descriptor may have been closed.
    if (std::filesystem::read_symlink(entry->path(), gone) == socket) return true;
  }
  return false;
}

}  // namespace

std::optional<pid_t> FindDialer(std::uint16_t port, std::uint16_t to_port, const std::vector<pid_t>& among) {
  const std::string socket = SocketBetween(port, to_port);
  if (socket.empty()) return std::nullopt;
  for (const pid_t process : among) {
    if (Has(process, socket)) return process;
  }
  return std::nullopt;
}

}  // namespace cairn::jepsen

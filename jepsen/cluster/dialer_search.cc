#include "jepsen/cluster/dialer_search.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <system_error>

#include "raft/base/unique_fd.h"

namespace cairn::jepsen {
namespace {

// proc(5): addresses are hexadecimal, in the byte order of the machine.
std::string LoopbackAddress(std::uint16_t port) { return fmt::format("0100007F:{:04X}", port); }

// Asks for one socket (sock_diag(7)). Nullopt if it is gone, or the kernel lacks that interface.
std::optional<std::uint32_t> QueryInode(std::uint16_t port, std::uint16_t to_port) {
  struct {
    nlmsghdr header;
    inet_diag_req_v2 body;
  } request{};
  request.header.nlmsg_len = sizeof(request);
  request.header.nlmsg_type = SOCK_DIAG_BY_FAMILY;
  request.header.nlmsg_flags = NLM_F_REQUEST;
  request.body.sdiag_family = AF_INET;
  request.body.sdiag_protocol = IPPROTO_TCP;
  request.body.id = {.idiag_sport = htons(port),
                     .idiag_dport = htons(to_port),
                     .idiag_src = {htonl(INADDR_LOOPBACK)},
                     .idiag_dst = {htonl(INADDR_LOOPBACK)},
                     .idiag_if = 0,
                     .idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE}};
  struct {
    nlmsghdr header;
    inet_diag_msg body;
  } response{};
  const UniqueFd kernel(socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_SOCK_DIAG));
  const bool found = kernel.valid() && send(kernel.get(), &request, sizeof(request), 0) > 0 &&
                     recv(kernel.get(), &response, sizeof(response), 0) > 0 &&
                     response.header.nlmsg_type == SOCK_DIAG_BY_FAMILY;
  return found ? std::optional(response.body.idiag_inode) : std::nullopt;
}

// Returns "socket:[INODE]", the link target in /proc/PID/fd.
std::string SocketBetween(std::uint16_t port, std::uint16_t to_port) {
  // On a busy machine, reading the tables below can take longer than the dialer waits.
  if (const std::optional<std::uint32_t> inode = QueryInode(port, to_port))
    return *inode == 0 ? "" : fmt::format("socket:[{}]", *inode);  // 0: the dialer has closed it.
  // If the kernel finds the listener, the dialer is gone. Searching for it would make more dialers give up.
  if (QueryInode(to_port, 0)) return "";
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

std::set<std::string> OpenFilesOf(pid_t process) {
  std::set<std::string> files;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(fmt::format("/proc/{}/fd", process), error), end;
       !error && entry != end; entry.increment(error)) {
    std::array<char, 32> target{};  // Enough for a socket.
    if (readlink(entry->path().c_str(), target.data(), target.size() - 1) > 0) files.insert(target.data());
  }
  return files;
}

}  // namespace

std::optional<pid_t> DialerSearch::Find(std::uint16_t port, std::uint16_t to_port,
                                        const std::vector<pid_t>& among) {
  if (std::ranges::all_of(among, [](pid_t process) { return process == 0; })) return std::nullopt;
  const std::string socket = SocketBetween(port, to_port);
  if (socket.empty()) return std::nullopt;
  std::erase_if(files_, [&](const auto& each) { return std::ranges::count(among, each.first) == 0; });
  for (const auto& [process, files] : files_) {
    if (files.contains(socket)) return process;
  }
  for (const pid_t process : among) {
    files_[process] = OpenFilesOf(process);
    if (files_[process].contains(socket)) return process;
  }
  return std::nullopt;
}

}  // namespace cairn::jepsen

#include "jepsen/cluster/network.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <system_error>

#include "jepsen/cluster/ports.h"
#include "raft/base/assert.h"
#include "raft/base/unique_fd.h"
#include "raft/thread/thread.h"

namespace cairn::jepsen {

void Pipe::Read(Link& link, Time now, Rng& rng) {
  static thread_local std::array<char, 64 << 10> buffer;
  if (!wants_to_read()) return;
  const ssize_t got = recv(from_, buffer.data(), buffer.size(), 0);
  if (got < 0 && (errno == EAGAIN || errno == EINTR)) return;
  Chunk chunk;
  if (got > 0) {
    chunk.bytes.assign(buffer.data(), static_cast<std::size_t>(got));
  } else {
    ended_ = true;
    reset_ = got < 0;
  }
  // TCP preserves order, despite jitter.
  chunk.arrival = link.ArrivalOf(chunk.bytes.size(), now, rng);
  if (!chunks_.empty()) chunk.arrival = std::max(chunk.arrival, chunks_.back().arrival);
  waiting_bytes_ += chunk.bytes.size();
  chunks_.push_back(std::move(chunk));
}

void Pipe::Write(Time now) {
  while (!done_ && !chunks_.empty() && chunks_.front().arrival <= now) {
    Chunk& chunk = chunks_.front();
    if (chunk.bytes.empty()) {
      done_ = true;
      broken_ = reset_;
      if (!reset_) shutdown(to_, SHUT_WR);
      return;
    }
    const ssize_t sent =
        send(to_, chunk.bytes.data() + chunk.written, chunk.bytes.size() - chunk.written, MSG_NOSIGNAL);
    if (sent < 0) {
      if (errno == EAGAIN || errno == EINTR) return;
      done_ = true;  // The reverse pipe reports this to the sender, unless it is cut.
      return;
    }
    chunk.written += static_cast<std::size_t>(sent);
    if (chunk.written < chunk.bytes.size()) return;
    waiting_bytes_ -= chunk.bytes.size();
    chunks_.pop_front();
  }
}

void Pipe::CapArrivals(Time latest) {
  for (Chunk& chunk : chunks_) chunk.arrival = std::min(chunk.arrival, latest);
}

std::optional<Pipe::Time> Pipe::next_arrival() const {
  if (done_ || chunks_.empty()) return std::nullopt;
  return chunks_.front().arrival;
}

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
      if (!line.contains(from)) continue;  // Avoids parsing most lines.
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

namespace {

using Clock = std::chrono::steady_clock;

// Finding a dialer takes time, and a burst of them must not stop the open connections.
constexpr int kMaxAcceptsPerRound = 8;
// In flight in each direction of a connection, about as much as with TCP.
constexpr std::size_t kPipeBytes = 4 << 20;

UniqueFd MakeSocket() {
  const int made = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  CAIRN_ASSERT(made >= 0, "no socket: errno {}", errno);
  return UniqueFd(made);
}

void SetNoDelay(int socket) {
  const int on = 1;
  setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
}

void Reset(UniqueFd& socket) {
  const linger hard{.l_onoff = 1, .l_linger = 0};
  setsockopt(socket.get(), SOL_SOCKET, SO_LINGER, &hard, sizeof(hard));
  socket.reset();
}

}  // namespace

Network::Network(std::size_t nodes, std::uint64_t seed)
    : nodes_(nodes),
      wake_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)),
      proxies_(nodes),
      rules_((nodes + 1) * (nodes + 1)),
      processes_(nodes),
      rng_(seed),
      links_((nodes + 1) * (nodes + 1)),
      dialers_(nodes) {
  CAIRN_ASSERT(wake_.valid(), "no eventfd: errno {}", errno);
}

Network::~Network() {
  stop_ = true;
  Wake();
  thread_.Stop();
}

absl::Status Network::Open(std::size_t node, std::uint16_t port, std::uint16_t target_port) {
  Proxy& proxy = proxies_[node];
  proxy = {.listener = MakeSocket(), .port = port, .target_port = target_port};
  const int on = 1;
  setsockopt(proxy.listener.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
  const sockaddr_in address = Loopback(port);
  if (bind(proxy.listener.get(), reinterpret_cast<const sockaddr*>(&address), sizeof(address)) != 0 ||
      listen(proxy.listener.get(), SOMAXCONN) != 0) {
    return absl::UnavailableError(
        fmt::format("cannot listen on port {}: {}", port, std::generic_category().message(errno)));
  }
  return absl::OkStatus();
}

void Network::Start() {
  thread_ = Thread("torture-proxy", [this] { Loop(); });
}

void Network::SetProcess(std::size_t node, pid_t process) {
  const absl::MutexLock lock(&mu_);
  processes_[node] = process;
}

void Network::SetLink(std::size_t from, std::size_t to, const LinkRules& rules) {
  {
    const absl::MutexLock lock(&mu_);
    rules_[from * (nodes_ + 1) + to] = rules;
  }
  Wake();
}

void Network::Heal() {
  {
    const absl::MutexLock lock(&mu_);
    std::fill(rules_.begin(), rules_.end(), LinkRules());
  }
  Wake();
}

void Network::SetLines(const LinkRules& rules) {
  {
    const absl::MutexLock lock(&mu_);
    default_rules_ = rules;
    default_rules_.delay *= 2;
    default_rules_.loss = 1 - (1 - rules.loss) * (1 - rules.loss);
  }
  Wake();
}

void Network::Wake() const {
  const std::uint64_t one = 1;
  // A full counter already wakes the thread.
  [[maybe_unused]] const ssize_t written = write(wake_.get(), &one, sizeof(one));
}

// ---- Proxy thread ----

// A round reads only the sockets that the poll reported. The rules and the time are taken after the poll, so
// a connection or data that arrives later in the round would get outdated ones.
void Network::Loop() {
  while (!stop_) {
    WaitForEvents();
    ApplyUpdates();
    for (std::size_t node = 0; node < nodes_; ++node) {
      if (events_[1 + node].revents != 0) Accept(node, proxies_[node]);
    }
    const Link::Time now = Clock::now();
    for (const std::unique_ptr<Connection>& connection : connections_) Relay(*connection, now);
    std::erase_if(connections_,
                  [](const std::unique_ptr<Connection>& connection) { return !connection->dialer.valid(); });
  }
}

void Network::ApplyUpdates() {
  std::uint64_t count = 0;
  [[maybe_unused]] const ssize_t got = read(wake_.get(), &count, sizeof(count));
  std::vector<const Link*> changed;
  {
    const absl::MutexLock lock(&mu_);
    dialers_ = processes_;
    for (std::size_t i = 0; i < links_.size(); ++i) {
      const LinkRules& rules = rules_[i] == LinkRules() ? default_rules_ : rules_[i];
      if (links_[i].rules() == rules) continue;
      links_[i].set_rules(rules);
      changed.push_back(&links_[i]);
    }
  }
  const Link::Time now = Clock::now();
  for (const std::unique_ptr<Connection>& connection : connections_) {
    if (!connection->out) continue;
    const auto cap_arrivals = [&](const Link* link, Pipe& pipe) {
      if (std::ranges::contains(changed, link)) pipe.CapArrivals(now + link->rules().delay);
    };
    cap_arrivals(connection->forward, *connection->out);
    cap_arrivals(connection->back, *connection->in);
  }
}

void Network::Accept(std::size_t node, const Proxy& proxy) {
  if (!proxy.listener.valid()) return;
  for (int accepted = 0; accepted < kMaxAcceptsPerRound; ++accepted) {
    sockaddr_in address{};
    socklen_t size = sizeof(address);
    const int dialer = accept4(proxy.listener.get(), reinterpret_cast<sockaddr*>(&address), &size,
                               SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (dialer < 0) return;
    SetNoDelay(dialer);
    const std::optional<pid_t> process = search_.Find(ntohs(address.sin_port), proxy.port, dialers_);
    const auto from =
        static_cast<std::size_t>(process ? std::ranges::find(dialers_, *process) - dialers_.begin()
                                         : static_cast<std::ptrdiff_t>(nodes_));
    connections_.push_back(std::make_unique<Connection>(Connection{.forward = &LinkOf(from, node),
                                                                   .back = &LinkOf(node, from),
                                                                   .dialer = UniqueFd(dialer),
                                                                   .target_port = proxy.target_port}));
  }
}

void Network::Dial(Connection& connection) const {
  connection.target = MakeSocket();
  SetNoDelay(connection.target.get());
  // Non-blocking: a failure shows up as a read error.
  const sockaddr_in address = Loopback(connection.target_port);
  [[maybe_unused]] const int in_flight =
      connect(connection.target.get(), reinterpret_cast<const sockaddr*>(&address), sizeof(address));
  connection.out.emplace(connection.dialer.get(), connection.target.get(), kPipeBytes);
  connection.in.emplace(connection.target.get(), connection.dialer.get(), kPipeBytes);
}

void Network::Relay(Connection& connection, Link::Time now) {
  if (connection.forward->rules().reset || connection.back->rules().reset) {
    Reset(connection.dialer);
    if (connection.target.valid()) Reset(connection.target);
    return;
  }
  const bool forward_is_cut = connection.forward->rules().blocks();
  const bool back_is_cut = connection.back->rules().blocks();
  if (!connection.target.valid()) {
    if (forward_is_cut || back_is_cut) return;
    Dial(connection);
  }
  const auto is_ready = [&](std::size_t event) { return event != 0 && events_[event].revents != 0; };
  if (is_ready(connection.out_event)) connection.out->Read(*connection.forward, now, rng_);
  if (is_ready(connection.in_event)) connection.in->Read(*connection.back, now, rng_);
  if (!forward_is_cut) connection.out->Write(now);
  if (!back_is_cut) connection.in->Write(now);
  if (connection.out->broken() || connection.in->broken()) {
    Reset(connection.dialer);
    Reset(connection.target);
  } else if (connection.out->done() && connection.in->done()) {
    connection.dialer.reset();
    connection.target.reset();
  }
}

// Waits for readable sockets, writable sockets with data due, the next arrival time, or Wake().
void Network::WaitForEvents() {
  events_.clear();
  events_.push_back({.fd = wake_.get(), .events = POLLIN, .revents = 0});
  for (const Proxy& proxy : proxies_)
    events_.push_back({.fd = proxy.listener.get(), .events = POLLIN, .revents = 0});
  const Link::Time now = Clock::now();
  std::optional<Link::Time> next;
  const auto watch = [&](const Link& link, const Pipe& pipe, std::size_t& event) {
    event = pipe.wants_to_read() ? events_.size() : 0;
    if (event != 0) events_.push_back({.fd = pipe.from(), .events = POLLIN, .revents = 0});
    const std::optional<Link::Time> arrival = pipe.next_arrival();
    if (!arrival || link.rules().blocks()) return;
    if (*arrival <= now) {
      events_.push_back({.fd = pipe.to(), .events = POLLOUT, .revents = 0});
    } else {
      next = std::min(*arrival, next.value_or(*arrival));
    }
  };
  for (const std::unique_ptr<Connection>& connection : connections_) {
    if (!connection->out) continue;
    watch(*connection->forward, *connection->out, connection->out_event);
    watch(*connection->back, *connection->in, connection->in_event);
  }
  const timespec timeout = absl::ToTimespec(next ? absl::FromChrono(*next - now) : absl::Seconds(60));
  ppoll(events_.data(), events_.size(), &timeout, nullptr);
}

}  // namespace cairn::jepsen

#include "kv/api/http/http_server.h"

#include <fmt/format.h>
#include <pthread.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include "raft/base/assert.h"
#include "raft/base/errno_text.h"

namespace cairn::kv::api {
namespace {

constexpr std::uint64_t kInboxKey = 0;  // Connections count from 1.
constexpr std::size_t kReadChunk = 16384;
constexpr std::size_t kMaxRequestBytes = kMaxHttpHeadBytes + kReadChunk;
constexpr int kScanMilliseconds = 250;  // How late an expired connection may be closed.

// Bodies that nobody keeps are read and thrown away up to this size.
constexpr std::size_t kMaxSkippedBodyBytes = 64 << 10;
// How long a client that is being refused may go on sending: closed earlier, it would lose its answer.
constexpr std::chrono::seconds kLinger{2};
// How long answers may take to leave when the server stops.
constexpr std::chrono::milliseconds kLastHttpAnswers{500};

}  // namespace

void HttpServer::Inbox::Push(absl::AnyInvocable<void()> job) {
  const absl::MutexLock lock(&mu);
  if (stopped) return;
  jobs.push_back(std::move(job));
  if (jobs.size() > 1) return;  // Somebody has rung already.
  const std::uint64_t one = 1;
  const auto rung = ::write(event.get(), &one, sizeof(one));
  CAIRN_ASSERT(rung == sizeof(one), "eventfd: {}", ErrnoText(errno));
}

HttpServer::HttpServer(Options options, Handler handler)
    : options_(std::move(options)),
      handler_(std::move(handler)),
      inbox_(std::make_shared<Inbox>()),
      bodies_bytes_(std::make_shared<std::atomic<std::size_t>>(0)) {
  epoll_ = UniqueFd(::epoll_create1(EPOLL_CLOEXEC));
  inbox_->event = UniqueFd(::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC));
  CAIRN_ASSERT(epoll_.valid() && inbox_->event.valid(), "no descriptors left: {}", ErrnoText(errno));
  epoll_event event{};
  event.events = EPOLLIN;
  event.data.u64 = kInboxKey;
  const int added = ::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, inbox_->event.get(), &event);
  CAIRN_ASSERT(added == 0, "epoll_ctl: {}", ErrnoText(errno));
  thread_ = std::thread([this] { Run(); });
  pthread_setname_np(thread_.native_handle(), "cairn-http");
}

HttpServer::~HttpServer() { Stop(); }

void HttpServer::Add(UniqueFd socket, std::string first_bytes) {
  inbox_->Push([this, socket = std::move(socket), first_bytes = std::move(first_bytes)]() mutable {
    Open(std::move(socket), std::move(first_bytes));
  });
}

HttpServer::Post HttpServer::poster() const {
  return [inbox = inbox_](absl::AnyInvocable<void()> job) { inbox->Push(std::move(job)); };
}

void HttpServer::Stop() {
  if (!thread_.joinable()) return;
  inbox_->Push([this] {
    stopping_ = true;
    stop_at_ = Clock::now() + kLastHttpAnswers;
  });
  thread_.join();
  const absl::MutexLock lock(&inbox_->mu);
  inbox_->stopped = true;
  inbox_->jobs.clear();
}

// Answers that somebody is still to give do not count: whoever stops the server has waited for them.
bool HttpServer::MayEnd() const {
  if (Clock::now() >= stop_at_) return true;
  return std::none_of(connections_.begin(), connections_.end(),
                      [](const auto& item) { return item.second.state == Connection::State::kWriting; });
}

void HttpServer::Run() {
  std::array<epoll_event, 64> events{};
  while (!stopping_ || !MayEnd()) {
    const int wait = connections_.empty() ? -1 : kScanMilliseconds;
    const int count = ::epoll_wait(epoll_.get(), events.data(), events.size(), wait);
    CAIRN_ASSERT(count >= 0 || errno == EINTR, "epoll_wait: {}", ErrnoText(errno));
    for (int i = 0; i < count; ++i) {
      const epoll_event& event = events[static_cast<std::size_t>(i)];
      if (event.data.u64 == kInboxKey) {
        RunJobs();
      } else {
        OnReady(event.data.u64, event.events);
      }
    }
    CloseExpired();
  }
  while (!connections_.empty()) Close(connections_.begin()->first);
}

void HttpServer::RunJobs() {
  std::uint64_t rung = 0;
  // Only clears the bell; nothing to read is as good.
  [[maybe_unused]] const auto got = ::read(inbox_->event.get(), &rung, sizeof(rung));
  std::vector<absl::AnyInvocable<void()>> jobs;
  {
    const absl::MutexLock lock(&inbox_->mu);
    jobs.swap(inbox_->jobs);
  }
  for (auto& job : jobs) job();
}

void HttpServer::MakeRoom() {
  if (connections_.size() - taken_over_ < options_.max_connections) return;
  // Who waits for nothing from us goes first.
  auto victim = std::find_if(connections_.begin(), connections_.end(), [](const auto& item) {
    return item.second.state == Connection::State::kReading;
  });
  if (victim == connections_.end()) {
    victim = std::find_if(connections_.begin(), connections_.end(),
                          [](const auto& item) { return !item.second.taken_over; });
  }
  if (victim != connections_.end()) Close(victim->first);
}

void HttpServer::Open(UniqueFd socket, std::string first_bytes) {
  MakeRoom();
  const ConnectionId id = next_id_++;
  Connection& connection = connections_[id];
  connection.socket = std::move(socket);
  connection.in = std::move(first_bytes);
  connection.deadline = Clock::now() + options_.read_deadline;
  epoll_event event{};
  event.events = EPOLLIN;
  event.data.u64 = id;
  if (::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, connection.socket.get(), &event) != 0) return Close(id);
  Advance(id, connection);
}

bool HttpServer::WaitFor(Connection& connection, ConnectionId id, std::uint32_t events) {
  epoll_event event{};
  event.events = events;
  event.data.u64 = id;
  if (::epoll_ctl(epoll_.get(), EPOLL_CTL_MOD, connection.socket.get(), &event) == 0) return true;
  Close(id);
  return false;
}

void HttpServer::OnReady(ConnectionId id, std::uint32_t events) {
  const auto found = connections_.find(id);
  if (found == connections_.end()) return;  // Closed by an earlier event of this round.
  Connection& connection = found->second;
  if ((events & (EPOLLERR | EPOLLHUP | EPOLLRDHUP)) != 0) return Close(id);
  switch (connection.state) {
    case Connection::State::kReading:
    case Connection::State::kReadingBody:
    case Connection::State::kLingering:
      return ReadSome(id, connection);
    case Connection::State::kStreaming:
    case Connection::State::kWriting:
      return WriteSome(id, connection);
    case Connection::State::kHandling:
      return;
  }
}

void HttpServer::ReadSome(ConnectionId id, Connection& connection) {
  std::array<char, kReadChunk> buffer;
  const ssize_t got = ::recv(connection.socket.get(), buffer.data(), buffer.size(), 0);
  if (got < 0 && (errno == EAGAIN || errno == EINTR)) return;
  if (got <= 0) return Close(id);
  if (connection.state == Connection::State::kLingering) return;
  connection.in.append(buffer.data(), static_cast<std::size_t>(got));
  Advance(id, connection);
}

void HttpServer::Advance(ConnectionId id, Connection& connection) {
  if (connection.state == Connection::State::kReadingBody) return ReadBody(id, connection);
  const std::size_t skipped = std::min(connection.skip, connection.in.size());
  connection.in.erase(0, skipped);
  connection.skip -= skipped;
  if (connection.skip > 0) return;
  HttpParsed parsed = ParseHttpHead(connection.in);
  if (std::holds_alternative<HttpNeedMore>(parsed)) {
    CAIRN_ASSERT(connection.in.size() <= kMaxRequestBytes, "{} bytes", connection.in.size());
    return;
  }
  if (const auto* bad = std::get_if<HttpBad>(&parsed)) return Refuse(id, connection, bad->status);
  auto& head = std::get<HttpHead>(parsed);
  connection.in.erase(0, head.bytes);
  connection.keep_alive = head.request.keep_alive;
  StartRequest(id, connection, std::move(head.request));
}

// Only what has come counts: a client that announces much and sends nothing takes no room from others.
bool HttpServer::MaybeCount(HttpBody& body) {
  const std::size_t bytes = body.bytes.size();
  body.reservation.reset();
  if (*bodies_bytes_ + bytes > options_.max_all_bodies_bytes) return false;
  *bodies_bytes_ += bytes;
  body.reservation = {nullptr, [all = bodies_bytes_, bytes](const void* /*none*/) { *all -= bytes; }};
  return true;
}

void HttpServer::StartRequest(ConnectionId id, Connection& connection, HttpRequest request) {
  connection.framing = request.knows_chunks ? HttpFraming::kChunked : HttpFraming::kClose;
  connection.allowed_origin.clear();  // Of the request before.
  if (!options_.access.AllowsHost(request)) return Refuse(id, connection, 421);
  connection.allowed_origin = options_.access.AllowedOrigin(request);
  if (!options_.keeps_body || !options_.keeps_body(request)) {
    connection.skip = request.body_bytes;
    const bool skipped = request.body_bytes <= kMaxSkippedBodyBytes && !request.chunked;
    if (skipped) return Handle(id, connection, request, {});
    return Refuse(id, connection, request.chunked ? 411 : 413);
  }
  connection.request = std::move(request);
  connection.body = {};
  connection.chunks = {};
  const std::size_t bytes = connection.request.body_bytes;  // 0 of one in chunks: known at its end.
  if (bytes > options_.max_body_bytes) return RefuseBody(id, connection, HttpBody::Refused::kTooLarge);
  if (*bodies_bytes_ + bytes > options_.max_all_bodies_bytes) {
    return RefuseBody(id, connection, HttpBody::Refused::kNoRoom);
  }
  connection.state = Connection::State::kReadingBody;
  connection.deadline = Clock::now() + options_.body_deadline;
  const bool is_here = !connection.request.chunked && connection.in.size() >= bytes;
  if (connection.request.expects_continue && !is_here) {
    constexpr std::string_view kContinue = "HTTP/1.1 100 Continue\r\n\r\n";
    const ssize_t sent = ::send(connection.socket.get(), kContinue.data(), kContinue.size(), MSG_NOSIGNAL);
    if (sent != static_cast<ssize_t>(kContinue.size())) return Close(id);  // Takes nothing, not even this.
  }
  ReadBody(id, connection);
}

void HttpServer::ReadBody(ConnectionId id, Connection& connection) {
  HttpBody& body = connection.body;
  HttpChunks::State state = HttpChunks::State::kMore;
  if (connection.request.chunked) {
    state = connection.chunks.Take(connection.in, body.bytes, options_.max_body_bytes);
  } else {
    const std::size_t more =
        std::min(connection.request.body_bytes - body.bytes.size(), connection.in.size());
    body.bytes.append(connection.in, 0, more);
    connection.in.erase(0, more);
    if (body.bytes.size() == connection.request.body_bytes) state = HttpChunks::State::kDone;
  }
  if (state == HttpChunks::State::kBad) return Refuse(id, connection, 400);
  if (state == HttpChunks::State::kTooLarge) return RefuseBody(id, connection, HttpBody::Refused::kTooLarge);
  if (!MaybeCount(body)) return RefuseBody(id, connection, HttpBody::Refused::kNoRoom);
  if (state == HttpChunks::State::kMore) return;
  const HttpRequest request = std::exchange(connection.request, {});
  Handle(id, connection, request, std::exchange(connection.body, {}));
}

void HttpServer::RefuseBody(ConnectionId id, Connection& connection, HttpBody::Refused why) {
  connection.skip = 1;  // More of it is to come, or has come; how much does not matter.
  connection.keep_alive = false;
  connection.body = {};
  const HttpRequest request = std::exchange(connection.request, {});
  Handle(id, connection, request, {.refused = why, .bytes = ""});
}

void HttpServer::Refuse(ConnectionId id, Connection& connection, int status) {
  connection.keep_alive = false;
  connection.body = {};
  StartResponse(id, connection,
                {.status = status, .body = std::string(HttpReason(status)) + "\n", .headers = {}});
}

void HttpServer::Handle(ConnectionId id, Connection& connection, const HttpRequest& request, HttpBody body) {
  connection.state = Connection::State::kHandling;
  connection.deadline = Clock::now() + options_.handler_deadline;
  if (!WaitFor(connection, id, 0)) return;  // Hang-ups are reported all the same.
  handler_(request, std::move(body), Exchange(*this, inbox_, id));
}

void HttpServer::TakeOver(ConnectionId id, absl::AnyInvocable<void()> on_gone) {
  Connection* const connection = Find(id, Connection::State::kHandling);
  CAIRN_ASSERT(connection != nullptr && !connection->taken_over, "taken over outside the handler");
  connection->taken_over = true;
  ++taken_over_;
  connection->on_gone = std::move(on_gone);
  connection->deadline = Clock::time_point::max();
  // A client that sends no more is taken for one that has gone, as Go's HTTP server does.
  WaitFor(*connection, id, EPOLLRDHUP);
}

void HttpServer::GiveBack(Connection& connection) {
  if (!std::exchange(connection.taken_over, false)) return;
  --taken_over_;
  connection.on_gone = nullptr;
  if (connections_.size() - taken_over_ > options_.max_connections) connection.keep_alive = false;
}

HttpServer::Connection* HttpServer::Find(ConnectionId id, Connection::State state) {
  const auto found = connections_.find(id);
  return found != connections_.end() && found->second.state == state ? &found->second : nullptr;
}

void HttpServer::SetWriteDeadline(Connection& connection) const {
  std::size_t bytes = 0;
  for (const std::string& part : connection.out) bytes += part.size();
  connection.progress = 0;
  if (bytes - connection.written >= options_.large_bytes) {
    connection.deadline = Clock::now() + options_.large_write_deadline;
  } else if (connection.state == Connection::State::kStreaming) {
    connection.deadline = Clock::time_point::max();
  } else {
    connection.deadline = Clock::now() + options_.write_deadline;
  }
}

void HttpServer::StartResponse(ConnectionId id, Connection& connection, HttpResponse response) {
  GiveBack(connection);
  connection.state = Connection::State::kWriting;
  connection.keep = std::move(response.keep);
  std::string head =
      EncodeHttpHead(response, HttpFraming::kLength, connection.keep_alive, connection.allowed_origin);
  const bool copied = response.body.size() < kCopiedBelow;
  if (copied) head += response.body;
  connection.out.push_back(std::move(head));
  if (!copied) connection.out.push_back(std::move(response.body));
  SetWriteDeadline(connection);
  WaitFor(connection, id, EPOLLOUT);
}

void HttpServer::WriteSome(ConnectionId id, Connection& connection) {
  if (!connection.out.empty()) {
    const std::string_view rest = std::string_view(connection.out.front()).substr(connection.written);
    const ssize_t sent = ::send(connection.socket.get(), rest.data(), rest.size(), MSG_NOSIGNAL);
    if (sent < 0) {
      if (errno != EAGAIN && errno != EINTR) Close(id);
      return;
    }
    connection.written += static_cast<std::size_t>(sent);
    connection.progress += static_cast<std::size_t>(sent);
    if (connection.progress >= kProgressBytes) SetWriteDeadline(connection);  // It reads, if slowly.
    if (connection.written < connection.out.front().size()) return;
    connection.out.pop_front();
    connection.written = 0;
  }
  if (connection.out.empty()) OnWritten(id, connection);
}

void HttpServer::OnWritten(ConnectionId id, Connection& connection) {
  connection.keep.reset();
  if (connection.state == Connection::State::kStreaming) {
    connection.deadline = Clock::time_point::max();
    if (!WaitFor(connection, id, EPOLLRDHUP)) return;
    if (connection.on_written) std::exchange(connection.on_written, nullptr)();
    return;
  }
  if (!connection.keep_alive && connection.skip == 0) return Close(id);
  if (!connection.keep_alive) {
    // Closed now, the kernel would reset the connection for what is still coming, and the answer with it.
    ::shutdown(connection.socket.get(), SHUT_WR);
    connection.state = Connection::State::kLingering;
    connection.deadline = Clock::now() + kLinger;
    WaitFor(connection, id, EPOLLIN);
    return;
  }
  connection.state = Connection::State::kReading;
  connection.deadline = Clock::now() + options_.read_deadline;
  if (!WaitFor(connection, id, EPOLLIN)) return;
  Advance(id, connection);  // A second request may have come with the first.
}

void HttpServer::Close(ConnectionId id) {
  const auto found = connections_.find(id);
  if (found == connections_.end()) return;
  if (found->second.taken_over) --taken_over_;
  absl::AnyInvocable<void()> on_gone = std::move(found->second.on_gone);
  connections_.erase(found);
  if (on_gone) on_gone();
}

void HttpServer::CloseExpired() {
  const auto now = Clock::now();
  if (now < next_scan_) return;
  next_scan_ = now + std::chrono::milliseconds(kScanMilliseconds);
  std::vector<ConnectionId> expired;
  for (const auto& [id, connection] : connections_) {
    if (connection.deadline <= now) expired.push_back(id);
  }
  for (const ConnectionId id : expired) Close(id);
}

}  // namespace cairn::kv::api

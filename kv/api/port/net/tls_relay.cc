#include "kv/api/port/net/tls_relay.h"

#include <pthread.h>
#include <sys/socket.h>

#include <array>
#include <utility>

#include "kv/api/port/net/batch_scheduling.h"

namespace cairn::kv::api {
namespace {

// How long one direction may go on after the other has ended.
constexpr std::chrono::seconds kHalfClosedTimeout{30};

class RelayedConnection : public std::enable_shared_from_this<RelayedConnection> {
 public:
  RelayedConnection(EventLoop& loop, std::unique_ptr<Socket> client, UniqueFd server)
      : loop_(loop), client_(std::move(client)), server_(std::move(server)) {}

  void Start() {
    if (!client_->Attach(loop_) || !server_.Attach(loop_)) return;
    Copy(*client_, server_);
    Copy(server_, *client_);
  }

 private:
  void Copy(Socket& from, Socket& to) {
    std::array<char, Socket::kWriteBytes> buffer;
    const ReadResult read = from.Read(buffer);
    to.Write({buffer.data(), read.bytes});
    if (read.closed()) to.EndOutput();
    if (client_->failed()) return Close();
    if (read.closed() && !to.blocked()) return CloseLater();
    auto again = [self = shared_from_this(), &from, &to] { self->Copy(from, to); };
    to.blocked() ? to.AwaitFlushed(std::move(again)) : from.AwaitReadable(std::move(again));
  }

  void CloseLater() {
    loop_.After(kHalfClosedTimeout, [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->Close();
    });
  }

  void Close() {
    client_->Close();
    server_.Close();
  }

  EventLoop& loop_;
  const std::unique_ptr<Socket> client_;
  Socket server_;
};

}  // namespace

TlsRelay::TlsRelay()
    : thread_([this] {
        for (BatchScheduling scheduling; !stopping_; scheduling.Update(EventLoop::Clock::now()))
          loop_.RunOne();
      }) {
  pthread_setname_np(thread_.native_handle(), "cairn-tls");
}

TlsRelay::~TlsRelay() {
  loop_.Post([this] { stopping_ = true; });
  thread_.join();
}

UniqueFd TlsRelay::Add(std::unique_ptr<Socket> client) {
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends.data()) != 0) return {};
  loop_.Post([connection = std::make_shared<RelayedConnection>(loop_, std::move(client), UniqueFd(ends[0]))] {
    connection->Start();
  });
  return UniqueFd(ends[1]);
}

}  // namespace cairn::kv::api

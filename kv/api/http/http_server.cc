#include "kv/api/http/http_server.h"

#include <pthread.h>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <utility>

#include "kv/api/http/http_connection.h"
#include "kv/api/http/http_inbox.h"

namespace cairn::kv::api {
namespace {

// How long Stop() waits for responses that are being written.
constexpr std::chrono::milliseconds kHttpStopTimeout{500};

}  // namespace

// The state of the server's thread. Other threads use inbox() only.
class HttpServer::Loop {
 public:
  Loop(HttpServerOptions options, HttpHandler handler)
      : shared_{.options = std::move(options),
                .handler = std::move(handler),
                .inbox = std::make_shared<HttpInbox>(io_)} {
    // Asio opens its epoll descriptors with the first I/O object, and throws if it cannot. That must happen
    // at startup, not when a client connects to a process at its descriptor limit.
    const boost::asio::steady_timer first_io_object(io_);
  }

  [[nodiscard]] const std::shared_ptr<HttpInbox>& inbox() const { return shared_.inbox; }

  void Open(UniqueFd socket, std::string first_bytes, std::string client) {
    std::make_shared<HttpConnection>(io_, shared_)
        ->Start(std::move(socket), std::move(first_bytes), std::move(client));
  }

  void RequestStop() { stopping_ = true; }

  void Run() {
    auto work = boost::asio::make_work_guard(io_);
    while (!stopping_) io_.run_one();
    // Responses that handlers still owe do not count: the caller of Stop() has waited for those.
    const auto deadline = std::chrono::steady_clock::now() + kHttpStopTimeout;
    while (shared_.table.IsAnyFinishingResponse()) {
      if (io_.run_one_until(deadline) == 0) break;
    }
    shared_.inbox->Close();
    shared_.table.CloseAll();
    work.reset();
    io_.run();  // Cancelled operations and dropped jobs release what they hold.
  }

 private:
  boost::asio::io_context io_;
  HttpConnection::Shared shared_;
  bool stopping_ = false;
};

HttpServer::HttpServer(HttpServerOptions options, HttpHandler handler)
    : loop_(std::make_unique<Loop>(std::move(options), std::move(handler))),
      thread_([this] { loop_->Run(); }) {
  pthread_setname_np(thread_.native_handle(), "cairn-http");
}

HttpServer::~HttpServer() { Stop(); }

void HttpServer::Add(UniqueFd socket, std::string first_bytes, std::string client) {
  loop_->inbox()->Push([this, socket = std::move(socket), first_bytes = std::move(first_bytes),
                        client = std::move(client)]() mutable {
    loop_->Open(std::move(socket), std::move(first_bytes), std::move(client));
  });
}

HttpServer::Post HttpServer::poster() const {
  return [inbox = loop_->inbox()](absl::AnyInvocable<void()> job) { inbox->Push(std::move(job)); };
}

void HttpServer::Stop() {
  if (!thread_.joinable()) return;
  loop_->inbox()->Push([this] { loop_->RequestStop(); });
  thread_.join();
}

}  // namespace cairn::kv::api

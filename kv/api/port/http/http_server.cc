#include "kv/api/port/http/http_server.h"

#include <future>
#include <utility>

#include "kv/api/port/http/http_connection.h"

namespace cairn::kv::api {
namespace {

// How long Stop() waits for responses that are being written.
constexpr std::chrono::milliseconds kHttpStopTimeout{500};

}  // namespace

HttpServer::HttpServer(HttpServerOptions options, HttpHandler handler)
    : shared_(new HttpShared{.options = std::move(options), .handler = std::move(handler)}),
      thread_("cairn-http", [this] { Run(); }) {}

HttpServer::~HttpServer() { Stop(); }

const HttpServerOptions& HttpServer::options() const { return shared_->options; }

void HttpServer::Run() {
  EventLoop& loop = shared_->loop;
  while (!stopping_) loop.RunOne();
  // Responses that handlers still owe do not count: the caller of Stop() has waited for those.
  const auto deadline = std::chrono::steady_clock::now() + kHttpStopTimeout;
  while (shared_->table.IsAnyFinishingResponse()) {
    if (!loop.RunOneUntil(deadline)) break;
  }
  loop.inbox()->Close();
  shared_->table.CloseAll();
  while (loop.RunReady()) {  // Cancelled operations and dropped jobs release what they hold.
  }
}

void HttpServer::Add(AcceptedConnection connection) {
  shared_->loop.inbox()->Push([this, connection = std::move(connection)]() mutable {
    std::make_shared<HttpConnection>(*shared_)->Start(std::move(connection));
  });
}

void HttpServer::Refuse(AcceptedConnection connection, std::string bytes) {
  shared_->loop.inbox()->Push(
      [this, socket = std::move(connection.socket), bytes = std::move(bytes)]() mutable {
        std::make_shared<HttpConnection>(*shared_)->Refuse(std::move(socket), std::move(bytes));
      });
}

// As many requests may wait as HTTP/1.1 connections could send at once.
bool HttpServer::MayServe(std::size_t body_bytes) const {
  return waiting_requests_ < options().max_connections && shared_->bodies.HasSpaceFor(body_bytes);
}

void HttpServer::Serve(HttpRequest request, HttpBody body, std::shared_ptr<EventLoop::Inbox> inbox,
                       std::shared_ptr<HttpExchange::Sink> sink) {
  ++waiting_requests_;
  shared_->bodies.Count(body);
  shared_->loop.inbox()->Push([this, request = std::move(request), body = std::move(body),
                               inbox = std::move(inbox), sink = std::move(sink)]() mutable {
    --waiting_requests_;
    shared_->handler(request, std::move(body), HttpExchange(inbox, sink, sink->request_number()));
  });
}

HttpServer::Post HttpServer::poster() const {
  return [inbox = shared_->loop.inbox()](absl::AnyInvocable<void()> job) { inbox->Push(std::move(job)); };
}

void HttpServer::BeginDrain() {
  shared_->loop.Post([this] {
    shared_->draining = true;
    shared_->table.DrainIdle();
  });
}

bool HttpServer::IsAnyBusy(EventLoop::Clock::time_point idle_since) const {
  std::packaged_task<bool()> task([&] { return shared_->table.IsAnyBusy(idle_since); });
  std::future<bool> busy = task.get_future();
  shared_->loop.Post(std::move(task));
  return busy.get();
}

void HttpServer::Stop() {
  if (!thread_.started()) return;
  shared_->loop.Post([this] { stopping_ = true; });
  thread_.Stop();
}

}  // namespace cairn::kv::api

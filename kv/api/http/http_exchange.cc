#include <utility>

#include "kv/api/http/http_connection.h"
#include "kv/api/http/http_inbox.h"
#include "kv/api/http/http_server.h"
#include "raft/base/assert.h"

namespace cairn::kv::api {

void HttpServer::Exchange::Dispatch(absl::AnyInvocable<void(HttpConnection&)> action) const {
  inbox_->Push([weak = connection_, number = request_number_, action = std::move(action)]() mutable {
    const std::shared_ptr<HttpConnection> connection = weak.lock();
    if (connection != nullptr && connection->request_number() == number) action(*connection);
  });
}

void HttpServer::Exchange::TakeOver(absl::AnyInvocable<void()> on_gone) const {
  const std::shared_ptr<HttpConnection> connection = connection_.lock();
  CAIRN_ASSERT(connection != nullptr, "taken over outside the handler");
  connection->TakeOver(std::move(on_gone));
}

void HttpServer::Exchange::Respond(HttpResponse response) const {
  Dispatch([response = std::move(response)](HttpConnection& connection) mutable {
    connection.Respond(std::move(response));
  });
}

void HttpServer::Exchange::Begin(HttpResponse head) const {
  Dispatch([head = std::move(head)](HttpConnection& connection) { connection.Begin(head); });
}

void HttpServer::Exchange::Write(std::string piece, std::shared_ptr<const void> keep,
                                 absl::AnyInvocable<void()> on_written) const {
  Dispatch([piece = std::move(piece), keep = std::move(keep),
            on_written = std::move(on_written)](HttpConnection& connection) mutable {
    connection.Write(std::move(piece), std::move(keep), std::move(on_written));
  });
}

void HttpServer::Exchange::End(std::string last_piece) const {
  Dispatch([last = std::move(last_piece)](HttpConnection& connection) mutable {
    connection.End(std::move(last));
  });
}

}  // namespace cairn::kv::api

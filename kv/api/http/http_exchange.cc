#include <fmt/format.h>
#include <sys/epoll.h>

#include <utility>

#include "kv/api/http/http_server.h"

namespace cairn::kv::api {

void HttpServer::Exchange::TakeOver(absl::AnyInvocable<void()> on_gone) const {
  server_->TakeOver(id_, std::move(on_gone));
}

// The inbox, not the server: what comes too late finds a stopped inbox.
void HttpServer::Exchange::Respond(HttpResponse response) const {
  inbox_->Push([server = server_, id = id_, response = std::move(response)]() mutable {
    Connection* const connection = server->Find(id, Connection::State::kHandling);
    if (connection != nullptr) server->StartResponse(id, *connection, std::move(response));
  });
}

void HttpServer::Exchange::Begin(HttpResponse head) const {
  inbox_->Push([server = server_, id = id_, head = std::move(head)] { server->BeginPieces(id, head); });
}

void HttpServer::Exchange::Write(std::string piece, std::shared_ptr<const void> keep,
                                 absl::AnyInvocable<void()> on_written) const {
  inbox_->Push([server = server_, id = id_, piece = std::move(piece), keep = std::move(keep),
                on_written = std::move(on_written)]() mutable {
    server->WritePiece(id, std::move(piece), std::move(keep), std::move(on_written));
  });
}

void HttpServer::Exchange::End(std::string last_piece) const {
  inbox_->Push([server = server_, id = id_, last = std::move(last_piece)]() mutable {
    server->EndPieces(id, std::move(last));
  });
}

// What becomes of it on the server's thread.

void HttpServer::BeginPieces(ConnectionId id, const HttpResponse& head) {
  Connection* const connection = Find(id, Connection::State::kHandling);
  if (connection == nullptr) return;
  connection->state = Connection::State::kStreaming;
  if (connection->framing == HttpFraming::kClose) connection->keep_alive = false;
  connection->out.push_back(
      EncodeHttpHead(head, connection->framing, connection->keep_alive, connection->allowed_origin));
  WaitFor(*connection, id, EPOLLOUT | EPOLLRDHUP);
}

void HttpServer::AppendPiece(Connection& connection, std::string piece) {
  if (piece.empty()) return;  // The empty chunk is the end.
  if (connection.framing == HttpFraming::kClose) {
    connection.out.push_back(std::move(piece));
    return;
  }
  std::string size = fmt::format("{:x}\r\n", piece.size());
  if (piece.size() < kCopiedBelow) {
    connection.out.push_back(size + piece + "\r\n");
    return;
  }
  connection.out.push_back(std::move(size));
  connection.out.push_back(std::move(piece));
  connection.out.emplace_back("\r\n");
}

void HttpServer::WritePiece(ConnectionId id, std::string piece, std::shared_ptr<const void> keep,
                            absl::AnyInvocable<void()> on_written) {
  Connection* const connection = Find(id, Connection::State::kStreaming);
  if (connection == nullptr) return;
  AppendPiece(*connection, std::move(piece));
  connection->keep = std::move(keep);
  connection->on_written = std::move(on_written);
  SetWriteDeadline(*connection);
  WaitFor(*connection, id, EPOLLOUT | EPOLLRDHUP);
}

void HttpServer::EndPieces(ConnectionId id, std::string last_piece) {
  Connection* const connection = Find(id, Connection::State::kStreaming);
  if (connection == nullptr) return;
  GiveBack(*connection);
  connection->state = Connection::State::kWriting;
  AppendPiece(*connection, std::move(last_piece));
  if (connection->framing == HttpFraming::kChunked) connection->out.emplace_back("0\r\n\r\n");
  SetWriteDeadline(*connection);
  WaitFor(*connection, id, EPOLLOUT);
}

}  // namespace cairn::kv::api

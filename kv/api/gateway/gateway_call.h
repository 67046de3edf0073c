#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "kv/api/gateway/gateway_json.h"
#include "kv/api/gateway/gateway_json_stream.h"
#include "kv/api/port/http/http_exchange.h"
#include "kv/api/rpc/poller.h"

namespace cairn::kv::api {

// Carries a call as JSON, on the gateway's poller. It holds one response message at a time, and converts a
// large one no faster than the client reads.
class GatewayCall final : private CallStream {
 public:
  struct Request {
    CallContext context;
    HttpBody body;
    bool websocket;
    bool open_body;  // Until the body's last piece has arrived.
    HttpExchange exchange;
    SharedLimit::Share share;
  };
  using Id = std::uint64_t;

  // The owner of the calls. Outlives the HTTP connections.
  class Host {
   public:
    [[nodiscard]] virtual Poller& poller() = 0;
    virtual void DestroyCall(Id id) = 0;
    // Runs `job` on the poller's thread if the call still exists then. Any thread.
    virtual void Post(Id id, absl::AnyInvocable<void(GatewayCall&)> job) = 0;

   protected:
    ~Host() = default;
  };

  GatewayCall(Host& gateway, Id id, Request request);

  void Start();                            // May destroy the call.
  void Abort(const absl::Status& reason);  // Destroys the call.

 private:
  void Read() override;
  void Write(EncodedMessage message) override;
  void Finish(const absl::Status& status) override;
  void Cancel() override;

  [[nodiscard]] bool is_unary() const { return method_.type == RpcType::kUnary; }
  [[nodiscard]] bool is_bidi_stream() const { return method_.type == RpcType::kBidiStream; }

  void BeginCall();
  absl::StatusOr<std::optional<Bytes>> NextMessage();  // Nullopt at the end of what has arrived.
  void FreeBody();
  void DeliverMessage();
  void ReadInput();
  void AwaitBodyPiece();
  void OnBodyPiece(const HttpBody& piece);
  void OnWebSocketMessage(HttpBody body);

  void ScheduleSend();
  void SendNext();
  [[nodiscard]] bool IsLarge(const EncodedMessage& message);
  void SendWhole(const EncodedMessage& message);
  void SendLargePiece();
  void SendPiece(std::string json);
  void BeginChunked();
  void SendStatus(const absl::Status& status);
  // Charges `bytes` to the response budget while the result lives.
  [[nodiscard]] std::shared_ptr<const void> ChargeBudget(std::size_t bytes);
  void Close(bool cancelled);  // Destroys the call.

  Host& gateway_;
  Backend& backend_;
  const Id id_;
  Request request_;
  const Method& method_ = *request_.context.method;
  const std::shared_ptr<const ClientConnection> connection_ = request_.context.connection;
  SharedLimit::Share partial_message_;  // Of an open body.
  Handler* handler_ = nullptr;
  JsonValues values_;           // Points into request_.body.
  std::optional<Bytes> first_;  // The first message, until it is read.

  std::optional<EncodedMessage> message_;  // Written, and not converted yet.
  std::optional<JsonStream> large_;        // A message that is being sent in pieces.
  std::optional<absl::Status> status_;
  bool sending_ = false;  // SendNext() will run.
  bool begun_ = false;    // The head of a chunked response was sent.
};

}  // namespace cairn::kv::api

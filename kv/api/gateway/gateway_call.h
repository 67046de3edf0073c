#pragma once

#include <absl/status/status.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/api/async/member_tag.h"
#include "kv/api/backend/backend.h"
#include "kv/api/gateway/gateway_channel.h"
#include "kv/api/gateway/gateway_json.h"
#include "kv/api/gateway/gateway_json_stream.h"
#include "kv/api/http/http_server.h"
#include "kv/api/protocol/methods.h"

namespace cairn::kv::api {

// One request to the gateway: an RPC that the gateway makes as a client, and the HTTP answer that comes of
// it. Lives on the gateway's thread; the queue has tags of it until it says that it is over.
//
// It holds one message of the RPC at a time: the next is read when the client has taken the one before. A
// large message is converted no faster than the client reads.
class GatewayCall {
 public:
  struct Request {
    MethodIndex method;
    HttpBody body;
    std::vector<std::pair<std::string, std::string>> metadata;
    HttpServer::Exchange exchange;
  };
  using Id = std::uint64_t;

  // The owner of the calls. Used on the gateway's thread.
  class Host {
   public:
    virtual ~Host() = default;

    [[nodiscard]] virtual Backend& backend() = 0;
    [[nodiscard]] virtual grpc::CompletionQueue& queue() = 0;
    [[nodiscard]] virtual GatewayChannel& channel() = 0;
    // The call is destroyed.
    virtual void Over(Id id) = 0;
    // Calls the call's ReadAnswer() when no other answer is being read: so one answer at a time is neither
    // the server's, which counts its bytes, nor converted and counted again.
    virtual void AwaitTurn(Id id) = 0;
    virtual void NextTurn() = 0;  // Whoever had its turn has read.
    // True: it was waiting, and does not any more.
    [[nodiscard]] virtual bool LeaveTurns(Id id) = 0;
    // What calls `method` of the call, on the gateway's thread, if it is there still. Any thread may run it.
    virtual absl::AnyInvocable<void()> Wake(Id id, void (GatewayCall::*method)()) = 0;
  };

  GatewayCall(Host& gateway, Id id, Request request);
  ~GatewayCall();
  GatewayCall(const GatewayCall&) = delete;
  GatewayCall& operator=(const GatewayCall&) = delete;

  // These may end it, with Gateway::Over().
  void Begin();
  void ReadAnswer();  // It is its turn.
  void ReadOn();      // The client has taken what it was sent.
  void Cancel();      // The client has gone, or the server ends.

 private:
  void OnStarted(bool ok);
  void OnSent(bool ok);
  void OnHead(bool ok);
  void OnRead(bool ok);
  void OnFinished(bool ok);

  [[nodiscard]] bool is_unary() const { return Methods()[request_.method].shape == Shape::kUnary; }
  [[nodiscard]] bool takes_many() const { return Methods()[request_.method].shape == Shape::kBidiStream; }
  void Refuse(const absl::Status& status);  // Before the RPC has begun.
  // The next message of the body; nothing if there is no more, or nothing that can be understood.
  std::optional<grpc::ByteBuffer> NextMessage();
  void SendNext();
  void Read();
  void Finish();
  void Answer(const absl::Status& status);
  void SendPiece();
  [[nodiscard]] bool MaybeBeginLarge();
  void SendPieceOfLarge();
  void Write(std::string json);
  void BeginPieces();
  [[nodiscard]] absl::Status StatusForClient();
  // Says that the bytes of `json` wait for a client.
  [[nodiscard]] std::shared_ptr<const void> Hold(const std::string& json);
  void Done();  // With one tag.

  Host& gateway_;
  Backend& backend_;
  const Id id_;
  const std::string handoff_token_;
  Request request_;
  JsonValues values_;                      // Of request_.body.
  std::optional<grpc::ByteBuffer> first_;  // Until it is sent.

  std::shared_ptr<grpc::Channel> channel_;
  grpc::ClientContext context_;
  std::unique_ptr<grpc::GenericClientAsyncReaderWriter> stream_;
  grpc::ByteBuffer incoming_;
  grpc::Status status_;
  std::optional<std::string> answer_;  // Of a unary RPC.
  absl::Status broken_;                // An answer that is no message.
  std::optional<JsonStream> large_;    // A message that is being sent in pieces.
  AnswerShare large_share_;

  int tags_ = 0;  // In the queue, or about to be.
  bool reading_ = false;
  bool has_turn_ = false;
  bool begun_ = false;  // The head of an answer in pieces was sent.
  bool finish_called_ = false;
  bool cancelled_ = false;

  MemberTag<GatewayCall, &GatewayCall::OnStarted> started_tag_{this};
  MemberTag<GatewayCall, &GatewayCall::OnSent> sent_tag_{this};
  MemberTag<GatewayCall, &GatewayCall::OnHead> head_tag_{this};
  MemberTag<GatewayCall, &GatewayCall::OnRead> read_tag_{this};
  MemberTag<GatewayCall, &GatewayCall::OnFinished> finished_tag_{this};
};

}  // namespace cairn::kv::api

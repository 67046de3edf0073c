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

#include "kv/api/async/callback_tag.h"
#include "kv/api/backend/backend.h"
#include "kv/api/gateway/gateway_channel.h"
#include "kv/api/gateway/gateway_json.h"
#include "kv/api/gateway/gateway_json_stream.h"
#include "kv/api/http/http_server.h"
#include "kv/api/protocol/methods.h"

namespace cairn::kv::api {

// One gateway request: a client RPC and its HTTP response. Lives on the gateway's thread until its last
// completion tag has returned.
//
// It holds one response message at a time, and reads the next once that is written. A large message is
// converted no faster than the client reads.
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
    virtual void DestroyCall(Id id) = 0;
    // Calls ReadResponse() once no other unary response is being read. A response counts against no budget
    // between leaving the server and being converted, so only one may be in that state.
    virtual void RequestReadSlot(Id id) = 0;
    virtual void ReleaseReadSlot() = 0;  // Passes the slot to the next waiter.
    // Returns whether the call was waiting.
    [[nodiscard]] virtual bool CancelReadSlotRequest(Id id) = 0;
    // Returns a callback, for any thread, that runs `method` on the gateway's thread if the call still
    // exists.
    virtual absl::AnyInvocable<void()> MakeCallback(Id id, void (GatewayCall::*method)()) = 0;
  };

  GatewayCall(Host& gateway, Id id, Request request);
  ~GatewayCall();
  GatewayCall(const GatewayCall&) = delete;
  GatewayCall& operator=(const GatewayCall&) = delete;

  // These may destroy the call through Host::DestroyCall().
  void Begin();
  void ReadResponse();  // The call now holds the read slot.
  void OnChunkWritten();
  void Cancel();  // The client disconnected, or the server is stopping.

 private:
  void OnStarted(bool ok);
  void OnSent(bool ok);
  void OnInitialMetadata(bool ok);
  void OnRead(bool ok);
  void OnFinished(bool ok);

  [[nodiscard]] bool is_unary() const { return Methods()[request_.method].type == RpcType::kUnary; }
  [[nodiscard]] bool is_bidi_stream() const {
    return Methods()[request_.method].type == RpcType::kBidiStream;
  }
  void Reject(const absl::Status& status);  // Before the RPC has begun.
  // The next message of the body; nullopt at its end or on a parse error.
  std::optional<grpc::ByteBuffer> NextMessage();
  void SendNext();
  void Read();
  void Finish();
  void Respond(const absl::Status& status);
  void SendStreamMessage();
  [[nodiscard]] bool MaybeBeginLarge();
  void SendLargeChunk();
  void Write(std::string json);
  void BeginChunked();
  [[nodiscard]] absl::Status StatusForClient();
  // Charges `json` to the response budget while the result lives.
  [[nodiscard]] std::shared_ptr<const void> ChargeBudget(const std::string& json);
  void ReleaseTag();  // May destroy the call.

  Host& gateway_;
  Backend& backend_;
  const Id id_;
  const std::string handoff_token_;
  Request request_;
  JsonValues values_;                      // Points into request_.body.
  std::optional<grpc::ByteBuffer> first_;  // The first message, until it is sent.

  std::shared_ptr<grpc::Channel> channel_;
  grpc::ClientContext context_;
  std::unique_ptr<grpc::GenericClientAsyncReaderWriter> stream_;
  grpc::ByteBuffer incoming_;
  grpc::Status status_;
  std::optional<std::string> response_json_;  // Unary RPCs only.
  absl::Status conversion_status_;
  std::optional<JsonStream> large_;  // A message that is being sent in chunks.
  ResponseReservation large_share_;

  int tags_ = 0;  // Outstanding completion tags.
  bool reading_ = false;
  bool has_read_slot_ = false;
  bool begun_ = false;  // The head of a chunked response was sent.
  bool finish_called_ = false;
  bool cancelled_ = false;

  CallbackTag<GatewayCall, &GatewayCall::OnStarted> started_tag_{this};
  CallbackTag<GatewayCall, &GatewayCall::OnSent> sent_tag_{this};
  CallbackTag<GatewayCall, &GatewayCall::OnInitialMetadata> head_tag_{this};
  CallbackTag<GatewayCall, &GatewayCall::OnRead> read_tag_{this};
  CallbackTag<GatewayCall, &GatewayCall::OnFinished> finished_tag_{this};
};

}  // namespace cairn::kv::api

#pragma once

#include <grpcpp/grpcpp.h>
#include <grpcpp/impl/service_type.h>
#include <grpcpp/support/async_unary_call.h>

#include <array>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "kv/api/async/callback_tag.h"
#include "kv/api/rpc/poller.h"
#include "kv/api/rpc/unary_call.h"

namespace cairn::kv::api {

// The high-volume KV methods. Registering them makes gRPC deliver the request with the call, which saves a
// queue event. Their messages stay raw bytes.
class RegisteredService final : public grpc::Service {
 public:
  struct Entry {
    MethodIndex method;
    UnaryCall::Handler handler;
    int armed;  // Calls that wait for a request, per poller.
  };

  explicit RegisteredService(std::vector<Entry> entries);

  [[nodiscard]] const std::vector<Entry>& entries() const { return entries_; }
  void Request(std::size_t entry, grpc::ServerContext& context, grpc::ByteBuffer& request,
               grpc::ServerAsyncResponseWriter<grpc::ByteBuffer>& writer, grpc::ServerCompletionQueue& queue,
               void* tag);

 private:
  const std::vector<Entry> entries_;
  std::vector<std::string> paths_;  // gRPC keeps pointers to them.
};

class RegisteredCall;

// A poller's reusable calls. Used on the poller's thread, or before it starts.
class RegisteredCallPool {
 public:
  static constexpr std::size_t kMaxIdle = 1024;

  RegisteredCallPool(Poller& poller, RegisteredService& service) : poller_(poller), service_(service) {}
  ~RegisteredCallPool();

  void ArmAll();                // Posts Entry::armed calls for each method.
  void Arm(std::size_t entry);  // Posts one call.
  void Recycle(std::unique_ptr<RegisteredCall> call);

 private:
  Poller& poller_;
  RegisteredService& service_;
  std::vector<std::unique_ptr<RegisteredCall>> idle_;
};

// A call of RegisteredService. The gRPC queue owns it until its last event, when it returns to the pool.
class RegisteredCall final : public UnaryTransport {
 public:
  RegisteredCall(Poller& poller, RegisteredService& service, RegisteredCallPool& pool)
      : poller_(poller), service_(service), pool_(pool) {}

  void Arm(std::size_t entry);

 private:
  void SendAndEnd(const grpc::ByteBuffer& response, const grpc::Status& status) override;
  void OnArrived(bool ok);
  void OnSent(bool ok);
  void OnDone(bool ok);
  void RecycleIfDone();

  Poller& poller_;
  RegisteredService& service_;
  RegisteredCallPool& pool_;
  std::size_t entry_ = 0;

  std::optional<grpc::ServerContext> context_;
  std::optional<grpc::ServerAsyncResponseWriter<grpc::ByteBuffer>> writer_;
  grpc::ByteBuffer request_;
  bool sent_ = false;
  bool done_ = false;

  std::optional<UnaryCall> call_;
  CallbackTag<RegisteredCall, &RegisteredCall::OnArrived> arrived_tag_{this};
  CallbackTag<RegisteredCall, &RegisteredCall::OnSent> sent_tag_{this};
  CallbackTag<RegisteredCall, &RegisteredCall::OnDone> done_tag_{this};
  BatchedResponse response_{sent_tag_};
};

}  // namespace cairn::kv::api

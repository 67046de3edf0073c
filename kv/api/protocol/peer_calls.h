#pragma once

#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>
#include <grpcpp/impl/codegen/proto_utils.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <stop_token>
#include <string>
#include <vector>

namespace cairn::kv::api {

struct PeerTarget {
  std::uint64_t member = 0;
  std::string url = {};
  std::shared_ptr<grpc::Channel> channel = nullptr;
};

template <class Response>
struct PeerResult {
  PeerTarget target;
  grpc::Status status;
  Response response;

  [[nodiscard]] bool unimplemented() const { return status.error_code() == grpc::StatusCode::UNIMPLEMENTED; }
};

// Makes one unary call to all targets at once and waits for them. A response from another member is an error.
template <class Response, class Request>
std::vector<PeerResult<Response>> CallPeers(const std::vector<PeerTarget>& targets, const std::string& path,
                                            const Request& request, std::chrono::milliseconds timeout,
                                            const std::stop_token& stop = {}) {
  std::vector<PeerResult<Response>> results(targets.size());
  grpc::CompletionQueue queue;
  std::vector<grpc::ClientContext> contexts(targets.size());
  std::vector<std::unique_ptr<grpc::ClientAsyncResponseReader<Response>>> calls;
  for (std::size_t i = 0; i < targets.size(); ++i) {
    results[i].target = targets[i];
    contexts[i].set_deadline(std::chrono::system_clock::now() + timeout);
    grpc::TemplatedGenericStub<Request, Response> stub(targets[i].channel);
    calls.push_back(stub.PrepareUnaryCall(&contexts[i], path, request, &queue));
    calls.back()->StartCall();
    calls.back()->Finish(&results[i].response, &results[i].status, &results[i]);
  }
  const std::stop_callback cancel(stop, [&contexts] {
    for (grpc::ClientContext& context : contexts) context.TryCancel();
  });
  void* tag = nullptr;
  bool ok = false;
  for (std::size_t i = 0; i < targets.size(); ++i) queue.Next(&tag, &ok);
  for (PeerResult<Response>& result : results) {
    if (!result.status.ok()) result.response.Clear();  // It may be partly parsed.
    if constexpr (requires { result.response.header(); }) {
      if (result.status.ok() && result.response.header().member_id() != result.target.member) {
        result.status = {grpc::StatusCode::FAILED_PRECONDITION, "another member responds there"};
      }
    }
  }
  return results;
}

}  // namespace cairn::kv::api

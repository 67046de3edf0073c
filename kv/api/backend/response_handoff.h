#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>
#include <grpcpp/server_context.h>
#include <grpcpp/support/byte_buffer.h>

#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "kv/store/response/response_memory.h"

namespace cairn::kv::api {

// Passes large responses to the JSON gateway by reference. The gateway is a gRPC client in this process, and
// gRPC would receive each message whole into memory. A placeholder takes the response's place on the
// connection. Thread-safe.
class ResponseHandoff {
 public:
  static constexpr const char* kMetadataKey = "cairn-handoff";
  static constexpr const char* kClientKey = "cairn-client-bin";  // The address of the HTTP client.
  // Smaller responses are handed off only while the memory for responses is full.
  static constexpr std::size_t kAlwaysBytes = 4 << 20;

  struct Response {
    grpc::ByteBuffer message;
    ResponseReservation share;
  };

  ResponseHandoff();

  // For the client: the value of kMetadataKey for one call, which no other client can guess.
  std::string Open();
  void Close(const std::string& token);
  // The response that `received` stands for; nothing if it is no placeholder.
  std::optional<Response> Take(const std::string& token, const grpc::ByteBuffer& received);

  // For the server: if the call has an open token, keeps the response, with what `share` holds, and returns a
  // placeholder of at least `placeholder_bytes`. A stream needs a large one for its flow control.
  std::optional<grpc::ByteBuffer> MaybeKeep(const grpc::ServerContext& context,
                                            const grpc::ByteBuffer& message, ResponseReservation& share,
                                            std::size_t placeholder_bytes);
  // The value of kClientKey, if the token proves that the gateway made the call.
  [[nodiscard]] std::optional<std::string_view> GatewayClientOf(const grpc::ServerContext& context) const;

 private:
  const std::string secret_;
  absl::Mutex mu_;
  std::uint64_t opened_ ABSL_GUARDED_BY(mu_) = 0;
  std::unordered_map<std::string, std::list<Response>> calls_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::kv::api

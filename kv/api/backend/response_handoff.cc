#include "kv/api/backend/response_handoff.h"

#include <fmt/format.h>
#include <grpcpp/support/slice.h>

#include <algorithm>
#include <array>
#include <random>
#include <utility>
#include <vector>

namespace cairn::kv::api {
namespace {

std::string NewHandoffSecret() {
  std::random_device random;
  return fmt::format("{:08x}{:08x}{:08x}{:08x}", random(), random(), random(), random());
}

// Zeroes, which no message begins with: there is no field 0.
grpc::ByteBuffer Placeholder(std::size_t bytes) {
  static constexpr std::array<char, 16 << 10> kZeroes{};
  const std::size_t each = std::clamp<std::size_t>(bytes, 1, kZeroes.size());
  const std::vector<grpc::Slice> slices(bytes / each + 1,
                                        grpc::Slice(kZeroes.data(), each, grpc::Slice::STATIC_SLICE));
  return {slices.data(), slices.size()};
}

bool IsPlaceholder(const grpc::ByteBuffer& message) {
  std::vector<grpc::Slice> slices;
  if (!message.Dump(&slices).ok()) return false;
  const auto first =
      std::ranges::find_if(slices, [](const grpc::Slice& slice) { return slice.begin() != slice.end(); });
  return first != slices.end() && *first->begin() == 0;
}

}  // namespace

ResponseHandoff::ResponseHandoff() : secret_(NewHandoffSecret()) {}

std::string ResponseHandoff::Open() {
  const absl::MutexLock lock(&mu_);
  return calls_.try_emplace(secret_ + std::to_string(++opened_)).first->first;
}

void ResponseHandoff::Close(const std::string& token) {
  const absl::MutexLock lock(&mu_);
  calls_.erase(token);
}

std::optional<ResponseHandoff::Response> ResponseHandoff::Take(const std::string& token,
                                                               const grpc::ByteBuffer& received) {
  if (!IsPlaceholder(received)) return std::nullopt;
  const absl::MutexLock lock(&mu_);
  std::list<Response>& responses = calls_.at(token);
  if (responses.empty()) return std::nullopt;
  Response response = std::move(responses.front());
  responses.pop_front();
  return response;
}

std::optional<grpc::ByteBuffer> ResponseHandoff::MaybeKeep(const grpc::ServerContext& context,
                                                           const grpc::ByteBuffer& message,
                                                           ResponseReservation& share,
                                                           std::size_t placeholder_bytes) {
  const auto token = context.client_metadata().find(kMetadataKey);
  if (token == context.client_metadata().end()) return std::nullopt;
  const absl::MutexLock lock(&mu_);
  const auto call = calls_.find(std::string(token->second.data(), token->second.size()));
  if (call == calls_.end()) return std::nullopt;
  call->second.push_back({.message = message, .share = std::move(share)});
  return Placeholder(placeholder_bytes);
}

std::optional<std::string_view> ResponseHandoff::GatewayClientOf(const grpc::ServerContext& context) const {
  const auto& metadata = context.client_metadata();
  const auto token = metadata.find(kMetadataKey);
  if (token == metadata.end() || !token->second.starts_with(secret_)) return std::nullopt;
  const auto client = metadata.find(kClientKey);
  if (client == metadata.end()) return std::nullopt;
  return std::string_view(client->second.data(), client->second.size());
}

}  // namespace cairn::kv::api

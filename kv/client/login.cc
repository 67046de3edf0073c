#include "kv/client/login.h"

#include <absl/time/time.h>

#include <algorithm>
#include <vector>

#include "kv/client/endpoints.h"
#include "kv/client/proto.h"
#include "kv/client/require_leader.h"
#include "kv/client/response_check.h"
#include "kv/client/retry.h"

namespace cairn::kv::client {
namespace {

// gRPC aborts on metadata that is not printable ASCII.
Login::Result CheckedToken(const std::string& text, const grpc::Status& if_malformed) {
  if (std::ranges::any_of(text, [](char c) { return c < ' ' || c > '~'; })) return {.status = if_malformed};
  return {.token = std::make_shared<const std::string>(text)};
}

}  // namespace

Login::Result Login::Get(std::size_t endpoint, std::chrono::milliseconds timeout) {
  if (has_fixed_token())
    return CheckedToken(fixed_token_,
                        {grpc::StatusCode::INVALID_ARGUMENT, "the auth token is not printable ASCII"});
  if (user_.empty()) return {};
  const auto deadline = std::chrono::system_clock::now() + timeout;
  {
    const absl::MutexLock lock(&mu_);
    const std::uint64_t finished_before = finished_;
    const auto idle = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) { return !in_flight_; };
    if (!mu_.AwaitWithTimeout(absl::Condition(&idle), absl::FromChrono(timeout))) {
      return {.status = {grpc::StatusCode::DEADLINE_EXCEEDED, "the login timed out"}};
    }
    if (last_.token != nullptr) return last_;
    // A wrong password costs the server one hash, however many callers waited.
    if (finished_ != finished_before && IsFinalLoginFailure(last_.status)) return last_;
    in_flight_ = true;
  }
  Result result = Authenticate(endpoint, deadline);
  const absl::MutexLock lock(&mu_);
  in_flight_ = false;
  ++finished_;
  last_ = result;
  return result;
}

Login::Token Login::cached() {
  if (has_fixed_token()) return Get(0, {}).token;
  const absl::MutexLock lock(&mu_);
  return last_.token;
}

void Login::Invalidate(const Token& token) {
  const absl::MutexLock lock(&mu_);
  if (last_.token == token) last_.token = nullptr;
}

Login::Result Login::Authenticate(std::size_t first, std::chrono::system_clock::time_point deadline) {
  // A learner or a quarantined member issues no token, but requires one for its status.
  std::vector<std::size_t> order = endpoints_.Order();
  std::stable_partition(order.begin(), order.end(), [&](std::size_t each) { return each == first; });
  // Concurrent callers wait for this login, so a member that hangs must not take each one's time.
  std::stable_partition(order.begin(), order.end(),
                        [&](std::size_t each) { return !unresponsive_.contains(each); });
  Result failure;
  for (const std::size_t endpoint : order) {
    Result result = AuthenticateAt(endpoint, deadline);
    if (result.status.ok()) unresponsive_.clear();
    if (result.status.ok() || IsFinalLoginFailure(result.status)) return result;
    if (result.status.error_code() == grpc::StatusCode::DEADLINE_EXCEEDED) unresponsive_.insert(endpoint);
    if (failure.status.ok()) failure = std::move(result);
    if (std::chrono::system_clock::now() >= deadline) break;
  }
  return failure;
}

Login::Result Login::AuthenticateAt(std::size_t endpoint,
                                    std::chrono::system_clock::time_point deadline) const {
  const auto now = std::chrono::system_clock::now();
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - now);
  if (grpc::Status status = endpoints_.Connect(endpoint, now + endpoints_.ConnectShare(left)); !status.ok())
    return {.status = status};
  grpc::ClientContext context;
  context.set_deadline(deadline);
  RequireLeader(context);
  pb::AuthenticateRequest request;
  request.set_name(user_);
  request.set_password(password_);
  pb::AuthenticateResponse response;
  const grpc::Status status = RejectEmpty(
      pb::Auth::NewStub(endpoints_.channel(endpoint))->Authenticate(&context, request, &response), response);
  if (!status.ok() && ErrorOf(status) != ServerError::kAuthNotEnabled) return {.status = status};
  return CheckedToken(response.token(),
                      {grpc::StatusCode::DATA_LOSS, "the server sent a malformed auth token"});
}

grpc::Status CallToken::Attach(std::size_t endpoint, std::chrono::milliseconds timeout,
                               grpc::ClientContext& context) {
  Login::Result result = login_.Get(endpoint, timeout);
  token_ = std::move(result.token);
  if (token_ != nullptr && !token_->empty()) context.AddMetadata("token", *token_);
  return result.status;
}

bool CallToken::Refresh() {
  if (token_ == nullptr || login_.has_fixed_token()) return false;
  login_.Invalidate(token_);
  return ++refreshes_ <= kMaxRefreshes;
}

bool CallToken::MaybeRefresh(ServerError error) { return IsStaleToken(error) && Refresh(); }

bool CallToken::IsNewTokenRejected(ServerError error) const {
  return token_ != nullptr && !login_.has_fixed_token() && IsRejectedToken(error);
}

}  // namespace cairn::kv::client

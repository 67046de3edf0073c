#include "kv/client/login.h"

#include <absl/time/time.h>

#include "kv/client/endpoints.h"
#include "kv/client/proto.h"
#include "kv/client/require_leader.h"
#include "kv/client/retry.h"

namespace cairn::kv::client {

Login::Result Login::Get(std::size_t endpoint, std::chrono::milliseconds timeout) {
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

void Login::Invalidate(const Token& token) {
  const absl::MutexLock lock(&mu_);
  if (last_.token == token) last_.token = nullptr;
}

Login::Result Login::Authenticate(std::size_t first, std::chrono::system_clock::time_point deadline) const {
  Result result = AuthenticateAt(first, deadline);
  if (result.status.ok() || IsFinalLoginFailure(result.status)) return result;
  // A learner or a quarantined member issues no token, but requires one for its status.
  for (const std::size_t other : endpoints_.Order()) {
    if (other == first || std::chrono::system_clock::now() >= deadline) continue;
    Result next = AuthenticateAt(other, deadline);
    if (next.status.ok() || IsFinalLoginFailure(next.status)) return next;
  }
  return result;
}

Login::Result Login::AuthenticateAt(std::size_t endpoint,
                                    std::chrono::system_clock::time_point deadline) const {
  if (grpc::Status status = endpoints_.Connect(endpoint, deadline); !status.ok()) return {.status = status};
  grpc::ClientContext context;
  context.set_deadline(deadline);
  RequireLeader(context);
  pb::AuthenticateRequest request;
  request.set_name(user_);
  request.set_password(password_);
  pb::AuthenticateResponse response;
  const grpc::Status status =
      pb::Auth::NewStub(endpoints_.channel(endpoint))->Authenticate(&context, request, &response);
  if (!status.ok() && !status.error_message().ends_with("authentication is not enabled"))
    return {.status = status};
  // gRPC aborts on metadata that is not printable ASCII.
  for (const char c : response.token()) {
    if (c < ' ' || c > '~')
      return {.status = {grpc::StatusCode::DATA_LOSS, "the server sent a malformed auth token"}};
  }
  return {.token = std::make_shared<const std::string>(response.token())};
}

grpc::Status CallToken::Attach(std::size_t endpoint, std::chrono::milliseconds timeout,
                               grpc::ClientContext& context) {
  Login::Result result = login_.Get(endpoint, timeout);
  token_ = std::move(result.token);
  if (token_ != nullptr && !token_->empty()) context.AddMetadata("token", *token_);
  return result.status;
}

bool CallToken::Refresh() {
  if (token_ == nullptr) return false;
  login_.Invalidate(token_);
  return ++refreshes_ <= kMaxRefreshes;
}

bool CallToken::MaybeRefresh(std::string_view error) { return IsStaleToken(error) && Refresh(); }

}  // namespace cairn::kv::client

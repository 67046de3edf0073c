#include "kv/client/write_session.h"

#include <absl/time/time.h>

#include <string>

#include "kv/client/server_error.h"
#include "raft/base/assert.h"

namespace cairn::kv::client {
namespace {

// The limit keeps a call without a timeout from leaving a session behind for years.
std::chrono::milliseconds RetryTime(std::chrono::milliseconds timeout) {
  return std::min<std::chrono::milliseconds>(timeout, std::chrono::minutes(10));
}

}  // namespace

std::chrono::seconds SessionTtlFor(std::chrono::milliseconds timeout) {
  return std::max(kMinSessionTtl, std::chrono::ceil<std::chrono::seconds>(2 * RetryTime(timeout)));
}

void SessionNumbers::Renewed(SteadyTime sent) {
  const absl::MutexLock lock(&mu_);
  renewed_ = std::max(renewed_, sent);
}

void SessionNumbers::LeftInDoubt(SteadyTime now) {
  const absl::MutexLock lock(&mu_);
  in_doubt_ = std::max(in_doubt_, now);
}

// A request renews a session for at least three quarters of its TTL.
bool SessionNumbers::ShouldServe(SteadyTime now, std::chrono::milliseconds timeout) const {
  const absl::MutexLock lock(&mu_);
  return !taken_.empty() || in_doubt_ > renewed_ || now + RetryTime(timeout) <= renewed_ + ttl_ * 3 / 4;
}

std::uint64_t SessionNumbers::Take() {
  const absl::MutexLock lock(&mu_);
  taken_.insert(++last_);
  return last_;
}

void SessionNumbers::GiveBack(std::uint64_t number) {
  const absl::MutexLock lock(&mu_);
  const std::size_t erased = taken_.erase(number);
  CAIRN_ASSERT(erased == 1, "number {} was not taken", number);
}

std::uint64_t SessionNumbers::answered() const {
  const absl::MutexLock lock(&mu_);
  return taken_.empty() ? last_ : *taken_.begin() - 1;
}

void SessionNumbers::Stamp(std::uint64_t number, grpc::ClientContext& context) const {
  context.AddMetadata("cairn-session", std::to_string(session_));
  context.AddMetadata("cairn-sequence", std::to_string(number));
  // The default is number - 1.
  const std::uint64_t up_to = answered();
  if (up_to != number - 1) context.AddMetadata("cairn-answered", std::to_string(up_to));
}

absl::StatusOr<std::shared_ptr<SessionNumbers>> WriteSession::Get(std::chrono::milliseconds timeout,
                                                                  Open open, SteadyTime now) {
  {
    const absl::MutexLock lock(&mu_);
    const auto settled = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) { return !opening_; };
    if (!mu_.AwaitWithTimeout(absl::Condition(&settled), absl::FromChrono(timeout))) {
      return absl::DeadlineExceededError("no session was opened in time");
    }
    if (numbers_ != nullptr && !numbers_->ShouldServe(now, timeout)) numbers_ = nullptr;
    if (numbers_ != nullptr || !offered_) return numbers_;
    opening_ = true;
  }
  const absl::StatusOr<std::int64_t> id = open();
  const absl::MutexLock lock(&mu_);
  opening_ = false;
  if (id.ok()) {
    numbers_ = std::make_shared<SessionNumbers>(*id, SessionTtlFor(timeout), now);
    return numbers_;
  }
  if (absl::IsUnavailable(id.status()) || absl::IsDeadlineExceeded(id.status())) return id.status();
  // The write would only repeat the failed login, and the wait for a learner's promotion has used up its
  // time.
  const ServerError error = ErrorOf(id.status());
  if (error == ServerError::kLoginFailed || error == ServerError::kLearner) return id.status();
  if (absl::IsUnimplemented(id.status())) offered_ = false;
  return nullptr;
}

void WriteSession::Forget(const std::shared_ptr<SessionNumbers>& numbers) {
  const absl::MutexLock lock(&mu_);
  if (numbers_ == numbers) numbers_ = nullptr;
}

}  // namespace cairn::kv::client

#include "kv/client/recipes/registration.h"

#include "kv/client/recipes/transaction.h"
#include "kv/client/recipes/waiting.h"
#include "raft/base/status.h"

namespace cairn::kv::client::recipes {

Registration::Registration(Client& client, std::string key, std::string value, const SessionOptions& options)
    : client_(client),
      key_(std::move(key)),
      value_(std::move(value)),
      options_(options),
      session_(client, options) {}

absl::Status Registration::Start() {
  CAIRN_RETURN_IF_ERROR(EnsureKey().status());
  thread_ = std::jthread([this](const std::stop_token& stop) {
    while (!stop.stop_requested()) {
      const absl::Status status = Maintain(stop);
      if (status.ok()) continue;
      SetStatus(status);
      session_.OnError(status);
      SleepFor(kRetryPause, stop);
    }
  });
  return absl::OkStatus();
}

absl::StatusOr<Session*> Registration::EnsureKey() {
  CAIRN_ASSIGN_OR_RETURN(Session* const session, session_.Get());
  if (session->lease() == written_lease_) {
    CAIRN_ASSIGN_OR_RETURN(const ReadSet found, ReadSet::Read(client_, {GetOp(key_)}, options_.call));
    seen_revision_ = found.revision();
    // Accept any writer's key: two processes with one ID must not overwrite each other forever.
    if (found.Has(key_)) return session;
  }
  CAIRN_ASSIGN_OR_RETURN(
      const pb::PutResponse put,
      client_.kv().Put(PutOp(key_, value_, session->lease()).request_put(), options_.call));
  written_lease_ = session->lease();
  seen_revision_ = put.header().revision();
  return session;
}

absl::Status Registration::Maintain(const std::stop_token& stop) {
  CAIRN_ASSIGN_OR_RETURN(const Session* const session, EnsureKey());
  SetStatus(absl::OkStatus());
  const Wait wait({.cancel = stop, .call = options_.call}, session);
  return WaitForChange(client_, {.key = key_, .start_revision = seen_revision_ + 1}, wait, options_.ttl)
      .status();
}

absl::Status Registration::Deregister() {
  thread_ = {};  // Stops and joins it.
  SetStatus(absl::CancelledError("the instance was deregistered"));
  return session_.Close();
}

absl::Status Registration::status() const {
  const absl::MutexLock lock(&mu_);
  return status_;
}

void Registration::SetStatus(absl::Status status) {
  const absl::MutexLock lock(&mu_);
  status_ = std::move(status);
}

}  // namespace cairn::kv::client::recipes

#include "cmd/cairn-bench/load/load_login.h"

#include "kv/client/retry.h"
#include "raft/base/status.h"

namespace cairn::bench {

absl::StatusOr<std::unique_ptr<LoadLogin>> LoadLogin::Open(const LoadOptions& options) {
  if (options.user.empty()) return nullptr;
  std::unique_ptr<LoadLogin> login(new LoadLogin(options));
  CAIRN_RETURN_IF_ERROR(kv::client::ToStatus(login->Get().status, login->endpoints_.name(0)));
  return login;
}

void LoadLogin::Attach(grpc::ClientContext& context) {
  const kv::client::Login::Token token = Get().token;
  if (token == nullptr) {
    context.TryCancel();  // Without a token it would run as the user of the client certificate.
  } else if (!token->empty()) {
    context.AddMetadata("token", *token);
  }
}

void LoadLogin::OnError(const grpc::Status& status, kv::client::SteadyTime start) {
  // All requests in flight fail together; one login serves them all.
  if (!kv::client::IsStaleToken(status.error_message()) || start < invalidated_at_.load()) return;
  invalidated_at_ = std::chrono::steady_clock::now();
  endpoints_.login().Invalidate(Get().token);
}

}  // namespace cairn::bench

#include "jepsen/workload/restricted_client.h"

#include <fmt/format.h>

#include <chrono>
#include <utility>

#include "kv/client/failure.h"
#include "kv/client/retry.h"

namespace cairn::jepsen {
namespace {

namespace pb = kv::client::pb;

// Long enough to span a revocation and the writes after it.
constexpr std::chrono::milliseconds kRestrictedWatch{300};

const std::shared_ptr<grpc::Channel>& ChannelOf(LoadClient& client) {
  return client.client().endpoints().channel(0);
}

}  // namespace

absl::Status RestrictedClient::Step(LoadClient& client, const AuthAccount& current) {
  if (!ChannelOf(client)->WaitForConnected(std::chrono::system_clock::now() +
                                           client.call_options().dial_timeout)) {
    return absl::UnavailableError("cannot connect");
  }
  // The deletion of an earlier user may have failed, so its token is dropped sooner or later.
  if (account_.user != current.user && client.rng().Chance(1, 2)) token_.clear();
  if (token_.empty()) {
    account_ = current;
    if (account_.generation > 0 && client.rng().Chance(1, 3)) --account_.generation;
    return LogIn(client);
  }
  if (client.rng().Chance(1, 30)) Watch(client);
  return client.rng().Chance(1, 2) ? Get(client) : Put(client);
}

absl::Status RestrictedClient::Attempt(LoadClient& client, Effect effect, std::string f, Send send) {
  return client.Invoke(effect, std::move(f), account_.fields(), [&](Operation& operation) {
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + client.call_options().timeout);
    if (!token_.empty()) context.AddMetadata("token", token_);
    const grpc::Status status = send(context, operation);
    if (status.ok()) return absl::OkStatus();
    const std::string error = status.error_message();
    if (error == "etcdserver: permission denied" || error.starts_with("etcdserver: authentication failed")) {
      operation.fields["denied"] = true;
    }
    if (kv::client::IsStaleToken(error)) token_.clear();
    const bool rejected = kv::client::IsAuthRefusal(error);
    return kv::client::ToStatus(
        {.code = static_cast<absl::StatusCode>(status.error_code()),
         .message = error,
         .outcome = rejected ? kv::client::Outcome::kNotApplied : kv::client::Outcome::kUnknown});
  });
}

absl::Status RestrictedClient::LogIn(LoadClient& client) {
  return Attempt(client, Effect::kRead, "auth-login", [&](grpc::ClientContext& context, Operation&) {
    pb::AuthenticateRequest request;
    request.set_name(account_.user);
    request.set_password(account_.password());
    pb::AuthenticateResponse response;
    grpc::Status status = pb::Auth::NewStub(ChannelOf(client))->Authenticate(&context, request, &response);
    token_ = response.token();
    return status;
  });
}

absl::Status RestrictedClient::Get(LoadClient& client) {
  return Attempt(client, Effect::kRead, "auth-get", [&](grpc::ClientContext& context, Operation& operation) {
    pb::RangeRequest request;
    request.set_key(account_.key());
    pb::RangeResponse response;
    grpc::Status status = pb::KV::NewStub(ChannelOf(client))->Range(&context, request, &response);
    if (!response.kvs().empty()) operation.fields["saw"] = response.kvs(0).value();
    return status;
  });
}

absl::Status RestrictedClient::Put(LoadClient& client) {
  return Attempt(client, Effect::kWrite, "auth-put", [&](grpc::ClientContext& context, Operation& operation) {
    pb::PutRequest request;
    request.set_key(account_.key());
    request.set_value(fmt::format("{}.{}", client.number(), ++puts_));
    request.set_prev_kv(true);  // So that no value is overwritten unseen.
    operation.fields["value"] = request.value();
    pb::PutResponse response;
    grpc::Status status = pb::KV::NewStub(ChannelOf(client))->Put(&context, request, &response);
    if (response.has_prev_kv()) operation.fields["saw"] = response.prev_kv().value();
    return status;
  });
}

// Only events are recorded: a watch is created from the member's local state, which may be stale.
void RestrictedClient::Watch(LoadClient& client) const {
  const auto stub = pb::Watch::NewStub(ChannelOf(client));
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + kRestrictedWatch);
  context.AddMetadata("token", token_);
  const auto stream = stub->Watch(&context);
  pb::WatchRequest request;
  request.mutable_create_request()->set_key(account_.key());
  pb::WatchResponse response;
  for (bool open = stream->Write(request); open && stream->Read(&response); open = !response.canceled()) {
    for (const mvccpb::Event& event : response.events()) {
      const auto record = [&](Operation& operation) {
        operation.fields["saw"] = event.kv().value();
        return absl::OkStatus();
      };
      client.Invoke(Effect::kRead, "auth-event", account_.fields(), record).IgnoreError();
    }
  }
  context.TryCancel();
  (void)stream->Finish();
}

}  // namespace cairn::jepsen

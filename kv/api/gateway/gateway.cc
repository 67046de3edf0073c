#include "kv/api/gateway/gateway.h"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "kv/api/gateway/gateway_json.h"
#include "kv/api/protocol/errors.h"
#include "kv/model/errors.h"

namespace cairn::kv::api {
namespace {

constexpr std::array<std::string_view, 3> kPrefixes = {"/v3/", "/v3beta/", "/v3alpha/"};

// The part below the prefix.
std::optional<std::string_view> BelowPrefix(std::string_view path) {
  for (const std::string_view prefix : kPrefixes) {
    if (path.starts_with(prefix)) return path.substr(prefix.size());
  }
  return std::nullopt;
}

}  // namespace

bool IsGatewayPath(std::string_view path) { return BelowPrefix(path).has_value(); }

const Method* FindGatewayMethod(const MethodTable& methods, std::string_view path) {
  const std::optional<std::string_view> below = BelowPrefix(path);
  return below ? methods.FindJson(*below) : nullptr;
}

namespace {

void RespondError(const HttpExchange& exchange, const absl::Status& status) {
  exchange.Respond({.status = HttpStatusOf(status.code()),
                    .content_type = "application/json",
                    .body = ErrorJson(status),
                    .headers = {}});
}

ClientMetadata MetadataOf(const HttpRequest& request) {
  constexpr std::string_view kPrefix = "grpc-metadata-";
  constexpr std::array<std::string_view, 5> kNames = {"authorization", "token", "hasleader",
                                                      "client-api-version", "traceparent"};
  ClientMetadata metadata;
  for (const auto& [header, value] : request.headers) {
    std::string_view name = header;
    if (name.starts_with(kPrefix)) {
      name.remove_prefix(kPrefix.size());
    } else if (name != "authorization" && name != "traceparent") {
      continue;
    }
    if (std::ranges::contains(kNames, name)) metadata.Set(name, value);
  }
  return metadata;
}

absl::Status CheckAdmission(const HttpBody& body, const HttpRequest& request, const Backend& backend) {
  if (backend.stopping.load()) return errors::Stopped();
  if (!body.too_large) return absl::OkStatus();
  return MessageTooLarge(request.body_bytes, backend.options.receive_limit());
}

}  // namespace

void Gateway::Handle(const HttpRequest& request, HttpBody body, const HttpExchange& exchange) {
  const Method* const method = FindGatewayMethod(poller_.backend().methods, request.path);
  if (method == nullptr) return exchange.Respond({.status = 404, .body = "Not Found\n", .headers = {}});
  if (request.method != "POST") {
    return exchange.Respond({.status = 405, .body = "Method Not Allowed\n", .headers = {{"Allow", "POST"}}});
  }
  const absl::Status rejection = CheckAdmission(body, request, poller_.backend());
  if (!rejection.ok()) return RespondError(exchange, rejection);
  const GatewayCall::Id id = next_id_++;
  CallContext context{.method = method,
                      .connection = ClientConnection::Make(request.client),
                      .metadata = MetadataOf(request)};
  context.connection->certificate = request.certificate;
  context.connection->is_gateway = true;
  SharedLimit::Share share =
      poller_.backend().limits.json_calls.TryTake(context.connection->HolderOf(""), 1, method->priority());
  if (share == nullptr) return RespondError(exchange, errors::TooManyRequests());
  GatewayCall::Request started{.context = std::move(context),
                               .body = std::move(body),
                               .websocket = request.websocket,
                               .open_body = request.open_body,
                               .exchange = exchange,
                               .share = std::move(share)};
  inbox_->Push([this, id, started = std::move(started)]() mutable {
    auto call = std::make_unique<GatewayCall>(static_cast<Host&>(*this), id, std::move(started));
    calls_.emplace(id, std::move(call)).first->second->Start();
  });
  // After the push, so that the call exists when a disconnect cancels it.
  exchange.TakeOver([this, id] { Post(id, [](GatewayCall& call) { call.Abort(RequestCanceled()); }); });
}

void Gateway::Post(GatewayCall::Id id, absl::AnyInvocable<void(GatewayCall&)> job) {
  inbox_->Push([this, id, job = std::move(job)]() mutable {
    if (const auto found = calls_.find(id); found != calls_.end()) job(*found->second);
  });
}

void Gateway::DestroyCall(GatewayCall::Id id) { calls_.erase(id); }

void Gateway::Stop() {
  poller_.Call([this] {
    while (!calls_.empty()) calls_.begin()->second->Abort(errors::Stopped());
  });
}

}  // namespace cairn::kv::api

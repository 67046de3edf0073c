#include "kv/api/port/http2/diversion.h"

#include <algorithm>
#include <charconv>
#include <optional>

#include "kv/api/protocol/errors.h"
#include "kv/api/protocol/methods.h"

namespace cairn::kv::api {
namespace {

// gRPC 1.51 has version 29 of the C core. Some earlier ones fail an unprocessed call.
bool RepeatsUnprocessedCalls(std::string_view agent) {
  if (agent.find("grpc-go/") != std::string_view::npos) return true;
  constexpr std::string_view kCore = "grpc-c/";
  const std::size_t at = agent.find(kCore);
  if (at == std::string_view::npos) return false;
  int major = 0;
  std::from_chars(agent.data() + at + kCore.size(), agent.data() + agent.size(), major);
  return major >= 29;
}

bool IsAdministrative(const MethodInfo& method) {
  if (method.service == services::kAuth) return method.name != "Authenticate";
  return method.service == services::kCluster || method.service == services::kMaintenance ||
         method.service.starts_with("cairn.");
}

}  // namespace

Diversion::Client Diversion::Client::At(std::string_view address, std::uint64_t settings) {
  return {.host = std::string(address.substr(0, address.rfind(':'))), .settings = settings};
}

Diversion::Action Diversion::ActionFor(const RequestHead& call) const {
  const std::optional<MethodIndex> index = FindMethod(call.Find(":path"));
  if (!index) return Action::kNone;
  const MethodInfo& method = Methods()[*index];
  if (method.allowed_at_start || method.allowed_in_quarantine) return Action::kNone;
  if (!call.Find("client-api-version").empty()) return Action::kRetryGoClient;
  // HoldUntilStarted() lets a renewal pass. A member that joins would reject it, since it counts as a
  // learner.
  if (method.forwarded_when_stalled && !is_learner_()) return Action::kNone;
  const std::string_view agent = call.Find("user-agent");
  // cairn's client asks for a leader in each call that it can take to another member.
  const bool needs_leader = call.Find("hasleader") == "true";
  if (agent.starts_with("cairn-client ")) return needs_leader ? Action::kRetryOwnClient : Action::kNone;
  // Up to release 0.6.0 that client has no name, and has turned gRPC's repetition off.
  if (agent.starts_with("grpc-c++/") && (needs_leader || IsAdministrative(method))) return Action::kNone;
  return RepeatsUnprocessedCalls(agent) ? Action::kUnprocessed : Action::kGoaway;
}

absl::Status Diversion::ErrorOf(Action action) {
  if (action == Action::kRetryGoClient) return RetriedByGoClient();
  if (action != Action::kRetryOwnClient) return absl::OkStatus();
  return absl::UnavailableError("etcdserver: this member is catching up, ask another one");
}

void Diversion::ExpectReconnect(Client client, Clock::time_point now) {
  const absl::MutexLock lock(&mu_);
  if (expected_.size() == kMaxExpected) expected_.pop_front();
  expected_.push_back({.client = std::move(client), .until = now + kReconnectTime});
}

bool Diversion::TakeReconnect(const Client& client, Clock::time_point now) {
  const absl::MutexLock lock(&mu_);
  while (!expected_.empty() && expected_.front().until <= now) expected_.pop_front();
  const auto found = std::ranges::find(expected_, client, &Expected::client);
  if (found == expected_.end()) return false;
  expected_.erase(found);
  return true;
}

}  // namespace cairn::kv::api

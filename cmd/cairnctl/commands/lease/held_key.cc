#include "cmd/cairnctl/commands/lease/held_key.h"

#include <absl/strings/cord.h>

namespace cairn::ctl {

absl::StatusOr<std::unique_ptr<kv::client::Session>> OpenSession(Session& session, std::int64_t ttl) {
  constexpr std::chrono::seconds kDefault{60};
  return kv::client::Session::Open(session.client(), {.ttl = ttl > 0 ? std::chrono::seconds(ttl) : kDefault,
                                                      .call = session.call_options()});
}

absl::StatusOr<pb::RangeResponse> ReadKey(Session& session, const std::string& key) {
  pb::RangeRequest request;
  request.set_key(key);
  return session.client().kv().Get(request, session.call_options());
}

absl::Status Reworded(const absl::Status& status, std::string_view message) {
  absl::Status reworded(status.code(), {message.data(), message.size()});
  status.ForEachPayload(
      [&](absl::string_view url, const absl::Cord& payload) { reworded.SetPayload(url, payload); });
  return reworded;
}

absl::Status InGoWords(const absl::Status& status) {
  return absl::IsCancelled(status) ? Reworded(status, "context canceled") : status;
}

}  // namespace cairn::ctl

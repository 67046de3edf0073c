#include "cmd/cairnctl/commands/lease/held_key.h"

#include <absl/strings/cord.h>

namespace cairn::ctl {

absl::StatusOr<std::unique_ptr<kv::client::Session>> OpenSession(CommandContext& context, std::int64_t ttl) {
  constexpr std::chrono::seconds kDefault{60};
  return kv::client::Session::Open(context.client(), {.ttl = ttl > 0 ? std::chrono::seconds(ttl) : kDefault,
                                                      .call = context.call_options()});
}

absl::StatusOr<pb::RangeResponse> ReadKey(CommandContext& context, const std::string& key) {
  pb::RangeRequest request;
  request.set_key(key);
  return context.client().kv().Get(request, context.call_options());
}

absl::Status WithMessage(const absl::Status& status, std::string_view message) {
  absl::Status reworded(status.code(), {message.data(), message.size()});
  status.ForEachPayload(
      [&](absl::string_view url, const absl::Cord& payload) { reworded.SetPayload(url, payload); });
  return reworded;
}

absl::Status WithEtcdctlMessage(const absl::Status& status) {
  return absl::IsCancelled(status) ? WithMessage(status, "context canceled") : status;
}

}  // namespace cairn::ctl

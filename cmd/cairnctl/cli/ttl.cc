#include "cmd/cairnctl/cli/ttl.h"

#include <variant>

#include "cmd/cairnctl/output/go_text.h"
#include "kv/model/stamp.h"

namespace cairn::ctl {

std::optional<std::chrono::seconds> ParseTtl(std::string_view text) {
  if (const absl::StatusOr<std::int64_t> seconds = ParseInt(text, 10); seconds.ok())
    return std::chrono::seconds(*seconds);
  // ParseMoment() also takes these words, which name a moment and no span of time.
  if (text.contains("now") || text.contains("ago")) return std::nullopt;
  const absl::StatusOr<kv::Moment> moment = kv::ParseMoment(text);
  const auto* const time = moment.ok() ? std::get_if<std::chrono::milliseconds>(&*moment) : nullptr;
  if (time == nullptr) return std::nullopt;
  return std::chrono::ceil<std::chrono::seconds>(*time);
}

}  // namespace cairn::ctl

#include "kv/model/moment.h"

#include <absl/strings/ascii.h>
#include <absl/strings/numbers.h>
#include <absl/time/time.h>
#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "kv/model/text.h"

namespace cairn::kv {
namespace {

constexpr std::string_view kMomentForms =
    "give a revision (1234), an RFC 3339 time (2026-03-01T14:05:00Z) or a duration before now (10m)";
constexpr std::size_t kDateLength = 10;

absl::Status BadMoment(std::string_view text, std::string_view cause) {
  return absl::InvalidArgumentError(fmt::format("\"{}\" {}", EscapeUnprintable(text), cause));
}

absl::StatusOr<Moment> ParseRevisionMoment(std::string_view text) {
  std::int64_t number = 0;
  if (!absl::SimpleAtoi(std::string(text), &number)) return BadMoment(text, "is too large for a revision");
  if (number == 0) return BadMoment(text, "is not a revision: the first is 1");
  return Revision{number};
}

absl::StatusOr<Moment> ParseTimeMoment(std::string_view text) {
  std::string normal = absl::AsciiStrToUpper(std::string(text));
  if (normal.size() > kDateLength && normal[kDateLength] == ' ') normal[kDateLength] = 'T';
  absl::Time time;
  const auto matches = [&](const char* format) { return absl::ParseTime(format, normal, &time, nullptr); };
  if (matches("%Y-%m-%dT%H:%M:%E*S%Ez") || matches("%Y-%m-%dT%H:%M%Ez")) {
    const WallTime parsed{absl::ToUnixMillis(time)};
    if (parsed <= kUnknownTime || parsed > kMaxWallTime)
      return BadMoment(text, "is not between 1970 and 9999");
    return parsed;
  }
  if (matches("%Y-%m-%dT%H:%M:%E*S") || matches("%Y-%m-%dT%H:%M"))
    return BadMoment(text, "has no time zone: add Z for UTC, or an offset such as +01:00");
  if (matches("%Y-%m-%d"))
    return BadMoment(text, "has no time of day and no time zone: add T00:00:00Z, for one");
  return BadMoment(text, "is not a valid RFC 3339 time, such as 2026-03-01T14:05:00Z");
}

absl::StatusOr<Moment> ParseDurationMoment(std::string_view text) {
  const std::size_t unit = text.find('d');
  const bool has_days = unit != std::string_view::npos;
  const std::string rest(has_days ? text.substr(unit + 1) : text);
  std::uint32_t days = 0;
  absl::Duration duration;
  if ((has_days && !absl::SimpleAtoi(std::string(text.substr(0, unit)), &days)) ||
      (!rest.empty() && !absl::ParseDuration(rest, &duration)) || duration < absl::ZeroDuration()) {
    return BadMoment(text, fmt::format("is not a moment: {}", kMomentForms));
  }
  const std::int64_t milliseconds = absl::ToInt64Milliseconds(duration + absl::Hours(24) * days);
  if (milliseconds > kMaxWallTime.value()) return BadMoment(text, "is too long a duration");
  return std::chrono::milliseconds(milliseconds);
}

}  // namespace

absl::StatusOr<Moment> ParseMoment(std::string_view text) {
  if (text == "now") return std::chrono::milliseconds(0);
  const std::size_t digits = std::min(text.find_first_not_of("0123456789"), text.size());
  if (digits == 0 || text.find('\0') != std::string_view::npos)
    return BadMoment(text, fmt::format("is not a moment: {}", kMomentForms));
  if (digits == text.size()) return ParseRevisionMoment(text);
  return text[digits] == '-' ? ParseTimeMoment(text) : ParseDurationMoment(text);
}

WallTime TimeOfMoment(const Moment& moment, WallTime now) {
  if (const auto* time = std::get_if<WallTime>(&moment)) return *time;
  return WallTime{now.value() - std::get<std::chrono::milliseconds>(moment).count()};
}

}  // namespace cairn::kv

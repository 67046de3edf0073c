#include "kv/model/stamp.h"

#include <absl/strings/ascii.h>
#include <absl/strings/numbers.h>
#include <absl/strings/str_replace.h>
#include <absl/time/time.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <optional>
#include <string>

#include "kv/model/text.h"

namespace cairn::kv {

WallTime WallTimeNow() {
  const auto since_epoch = std::chrono::system_clock::now().time_since_epoch();
  return WallTime{std::chrono::duration_cast<std::chrono::milliseconds>(since_epoch).count()};
}

std::string FormatWallTime(WallTime time) {
  if (time == kUnknownTime) return "unknown";
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::FromUnixMillis(time.value()), absl::UTCTimeZone());
}

namespace {

constexpr std::string_view kMomentForms =
    "give a revision (1234), an RFC 3339 time (2026-03-01T14:05:00Z) or a duration before now in s, m, h, d "
    "or w (10m)";
constexpr std::size_t kDateLength = 10;

constexpr char kLacksTimeZone[] = "cairn/lacks-time-zone";  // The key of a status payload.

// Other names for the units of absl::ParseDuration(). Months and years have no fixed length.
struct DurationUnit {
  std::string_view names;  // Each is between spaces.
  const char* unit;
  int factor = 1;
};
constexpr std::array<DurationUnit, 6> kDurationUnits = {{
    {" msec millisecond milliseconds ", "ms"},
    {" sec secs second seconds ", "s"},
    {" min mins minute minutes ", "m"},
    {" hr hrs hour hours ", "h"},
    {" d day days ", "h", 24},
    {" w wk wks week weeks ", "h", 7 * 24},
}};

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
  // As `date`, journalctl and Go print it.
  absl::StrReplaceAll({{" +0000 UTC", "Z"},
                       {" UTC", "Z"},
                       {"UTC", "Z"},
                       {" GMT", "Z"},
                       {" Z", "Z"},
                       {" +", "+"},
                       {" -", "-"},
                       {",", "."}},
                      &normal);
  absl::Time time;
  const auto matches = [&](const char* format) { return absl::ParseTime(format, normal, &time, nullptr); };
  if (matches("%Y-%m-%dT%H:%M:%E*S%Ez") || matches("%Y-%m-%dT%H:%M%Ez")) {
    const WallTime parsed{absl::ToUnixMillis(time)};
    if (parsed <= kUnknownTime || parsed > kMaxWallTime)
      return BadMoment(text, "is not between 1970 and 9999");
    return parsed;
  }
  const bool has_time = matches("%Y-%m-%dT%H:%M:%E*S") || matches("%Y-%m-%dT%H:%M");
  if (!has_time && !matches("%Y-%m-%d"))
    return BadMoment(text, "is not a valid RFC 3339 time, such as 2026-03-01T14:05:00Z");
  absl::Status status =
      BadMoment(text, has_time ? "has no time zone: add Z for UTC, or an offset such as +01:00"
                               : "has no time of day and no time zone: add T00:00:00Z, for one");
  status.SetPayload(kLacksTimeZone, {});
  return status;
}

// Removes the leading characters that `matches`, and the spaces after them.
std::string TakeMomentPart(std::string_view& rest, bool (*matches)(unsigned char)) {
  std::string part(rest.begin(), std::ranges::find_if_not(rest, matches));
  rest.remove_prefix(std::min(rest.find_first_not_of(' ', part.size()), rest.size()));
  return part;
}

// Removes a number and its unit.
std::optional<absl::Duration> TakeDurationTerm(std::string_view& rest) {
  const std::string digits =
      TakeMomentPart(rest, [](unsigned char each) { return absl::ascii_isdigit(each) || each == '.'; });
  const std::string unit = TakeMomentPart(rest, absl::ascii_isalpha);
  if (digits.empty() || unit.empty() || unit == "M") return std::nullopt;  // M often means months.
  const std::string name = absl::AsciiStrToLower(unit);
  DurationUnit found{.names = {}, .unit = name.c_str()};
  for (const DurationUnit& each : kDurationUnits) {
    if (each.names.contains(" " + name + " ")) found = each;
  }
  absl::Duration term;
  return absl::ParseDuration(digits + found.unit, &term) ? std::optional(term * found.factor) : std::nullopt;
}

absl::StatusOr<Moment> ParseDurationMoment(std::string_view text) {
  std::string_view rest = text;
  absl::Duration duration;
  while (!rest.empty() && rest != "ago") {
    const std::optional<absl::Duration> term = TakeDurationTerm(rest);
    if (!term) return BadMoment(text, fmt::format("is not a moment: {}", kMomentForms));
    duration += *term;
  }
  const std::int64_t milliseconds = absl::ToInt64Milliseconds(duration);
  if (milliseconds > kMaxWallTime.value()) return BadMoment(text, "is too long a duration");
  return std::chrono::milliseconds(milliseconds);
}

}  // namespace

absl::StatusOr<Moment> ParseMoment(std::string_view text) {
  constexpr std::string_view kSpace = " \t\r\n";
  text.remove_prefix(std::min(text.find_first_not_of(kSpace), text.size()));
  text = text.substr(0, text.find_last_not_of(kSpace) + 1);
  if (text == "now") return std::chrono::milliseconds(0);
  const std::size_t digits = std::min(text.find_first_not_of("0123456789"), text.size());
  if (digits == 0 || text.contains('\0'))
    return BadMoment(text, fmt::format("is not a moment: {}", kMomentForms));
  if (digits == text.size()) return ParseRevisionMoment(text);
  return text[digits] == '-' ? ParseTimeMoment(text) : ParseDurationMoment(text);
}

bool LacksTimeZone(std::string_view text) {
  return ParseMoment(text).status().GetPayload(kLacksTimeZone).has_value();
}

WallTime TimeOfMoment(const Moment& moment, WallTime now) {
  if (const auto* time = std::get_if<WallTime>(&moment)) return *time;
  return WallTime{now.value() - std::get<std::chrono::milliseconds>(moment).count()};
}

}  // namespace cairn::kv

#pragma once

#include <absl/strings/numbers.h>
#include <absl/time/time.h>
#include <fmt/format.h>

#include <cstdint>
#include <optional>
#include <string>

namespace cairn::kv::recovery {

// The file name of a scheduled backup: PREFIX000042-20260131T120000Z.db.
struct BackupName {
  static constexpr char kTimeFormat[] = "%E4Y%m%dT%H%M%SZ.db";

  std::uint64_t sequence = 0;  // Gives the order, because the clock can be set back.
  absl::Time time = absl::UnixEpoch();

  [[nodiscard]] std::string Format(const std::string& prefix) const {
    return fmt::format("{}{:06}-{}", prefix, sequence,
                       absl::FormatTime(kTimeFormat, time, absl::UTCTimeZone()));
  }

  // Accepts only what Format() gives.
  static std::optional<BackupName> Parse(const std::string& prefix, const std::string& text) {
    const std::size_t dash = text.find('-', prefix.size());
    BackupName name;
    if (dash == std::string::npos || !text.ends_with(".db") ||
        !absl::SimpleAtoi(text.substr(prefix.size(), dash - prefix.size()), &name.sequence) ||
        !absl::ParseTime(kTimeFormat, text.substr(dash + 1), &name.time, nullptr) ||
        name.Format(prefix) != text) {
      return std::nullopt;
    }
    return name;
  }
};

}  // namespace cairn::kv::recovery

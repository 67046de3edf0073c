#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <string>

namespace cairn::jepsen {

// The file formats of a history.
enum class HistoryFormat : std::uint8_t {
  kLines,      // cairn's history.jsonl.
  kJepsenLog,  // "INFO  jepsen.util - 3<tab>:ok<tab>:write<tab>4"
  kJepsenEdn,  // {:process 3, :type :ok, :f :write, :value 4}
};

// Detects the format from the first lines of the file.
absl::StatusOr<HistoryFormat> DetectFormat(const std::string& path);

}  // namespace cairn::jepsen

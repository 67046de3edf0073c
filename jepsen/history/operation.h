#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace cairn::jepsen {

// Monotonic time since the start of the run.
using Nanoseconds = std::int64_t;

enum class CallOutcome : std::uint8_t {
  kOk,
  kFail,     // Definitely did not take effect.
  kUnknown,  // Jepsen's :info: may take effect at any time after `start`, even after `end`, or never.
};

// Convert to and from "ok", "fail" and "unknown".
std::string_view OutcomeName(CallOutcome outcome);
std::optional<CallOutcome> OutcomeNamed(std::string_view name);

// One client operation, from invocation to completion: a line of history.jsonl (docs/formats/history.md).
struct Operation {
  std::uint32_t process = 0;
  std::string f = {};
  Nanoseconds start = 0;
  std::optional<Nanoseconds> end = {};  // Unset if it never completed.
  CallOutcome outcome = CallOutcome::kUnknown;
  std::string error = {};  // Empty when ok.
  std::optional<std::uint32_t> node = {};
  std::optional<std::int64_t> revision = {};
  // Workload-specific fields, such as {"key": "k1", "value": "7"}. Serialized at the top level of the line.
  nlohmann::json fields = nlohmann::json::object();
};

// The first line of history.jsonl.
struct Header {
  std::string workload = {};
  std::uint32_t nodes = 0;
  std::uint64_t seed = 0;
  // Names of the server bugs that the checkers tolerate (checker/analysis.h).
  std::vector<std::string> known_bugs = {};
};

struct History {
  Header header;
  std::vector<Operation> operations;  // In file order, which is roughly completion order.
};

// Serializes to one line, without a newline.
std::string ToJson(const Header& header);
std::string ToJson(const Operation& operation);

// Parses one line. Errors name the invalid field.
absl::StatusOr<Header> ParseHeader(std::string_view line);
absl::StatusOr<Operation> ParseOperation(std::string_view line);

}  // namespace cairn::jepsen

#include "jepsen/report/witness.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <utility>

#include "jepsen/report/loose_fields.h"
#include "raft/base/status.h"

namespace cairn::jepsen::report {
namespace {

using Json = nlohmann::json;

struct Part {
  Operation operation;
  bool blamed = false;
};

absl::StatusOr<std::vector<Part>> ParseParts(const Json& json) {
  std::vector<Part> parts;
  for (const Json& record : ArrayOf(json, "operations")) {
    CAIRN_ASSIGN_OR_RETURN(Operation operation, ParseOperation(record.dump()));
    parts.push_back({.operation = std::move(operation)});
  }
  for (const Json& index : ArrayOf(json, "blame")) {
    if (!index.is_number_unsigned() || index.get<std::size_t>() >= parts.size()) {
      return absl::InvalidArgumentError(
          fmt::format("\"blame\" names {}, and there are {} operations", index.dump(), parts.size()));
    }
    parts[index.get<std::size_t>()].blamed = true;
  }
  return parts;
}

// Keeps the `limit` operations nearest in time to the blamed ones; without any, the earliest.
void KeepNearest(std::vector<Part>& parts, std::size_t limit) {
  Nanoseconds from = std::numeric_limits<Nanoseconds>::max();
  Nanoseconds to = 0;
  for (const Part& part : parts) {
    if (!part.blamed) continue;
    from = std::min(from, part.operation.start);
    to = std::max(to, part.operation.end.value_or(part.operation.start));
  }
  const auto distance = [&](const Part& part) -> Nanoseconds {
    if (part.blamed) return -1;
    if (to == 0) return part.operation.start;
    const Nanoseconds end = part.operation.end.value_or(part.operation.start);
    return std::max<Nanoseconds>({0, from - end, part.operation.start - to});
  };
  std::stable_sort(parts.begin(), parts.end(),
                   [&](const Part& a, const Part& b) { return distance(a) < distance(b); });
  parts.resize(limit);
}

}  // namespace

absl::StatusOr<Witness> ParseWitness(const Json& json, std::size_t limit) {
  Witness witness;
  witness.reason = TextOf(json, "reason");
  CAIRN_ASSIGN_OR_RETURN(std::vector<Part> parts, ParseParts(json));
  if (parts.size() > limit) {
    witness.omitted = parts.size() - limit;
    KeepNearest(parts, limit);
  }
  std::stable_sort(parts.begin(), parts.end(),
                   [](const Part& a, const Part& b) { return a.operation.start < b.operation.start; });
  for (Part& part : parts) {
    if (part.blamed) witness.blame.push_back(witness.operations.size());
    witness.operations.push_back(std::move(part.operation));
  }
  return witness;
}

}  // namespace cairn::jepsen::report

#pragma once

#include <absl/status/status.h>

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "jepsen/checker/analysis.h"
#include "jepsen/history/operation.h"

namespace cairn::jepsen {

// Checks that no response has a lower header revision than one that the same member gave before the request
// began, unless a `rollback` record allows it. Spans all workloads, in 40 bytes per response.
class HeaderRevisions {
 public:
  // Takes the operations of one workload. InvalidArgument for a malformed `rollback` record.
  absl::Status Add(const History& history);
  HistoryVerdict Check();

 private:
  struct Response {
    Nanoseconds start = 0;
    Nanoseconds end = 0;
    std::int64_t revision = 0;
    const std::string* f = nullptr;  // In names_.
    std::uint32_t process = 0;
  };
  // Between `start` and `end`, the member may lose what it has shown from `since` on.
  struct Rollback {
    Nanoseconds since = 0;
    Nanoseconds start = 0;
    Nanoseconds end = 0;
  };
  struct MemberHistory {
    std::vector<Response> responses;
    std::vector<Rollback> rollbacks;

    // The time from which the member may have lost the state of `response`.
    Nanoseconds KeptUntil(const Response& response) const;
  };

  // Returns the number of violations. The first of all becomes the witness of `verdict`.
  static std::int64_t CheckMember(std::uint32_t node, MemberHistory& member, HistoryVerdict& verdict);
  static void SetWitness(std::uint32_t node, const Response& earlier, const Response& later,
                         HistoryVerdict& verdict);

  std::set<std::string> names_;
  std::map<std::uint32_t, MemberHistory> members_;
};

}  // namespace cairn::jepsen

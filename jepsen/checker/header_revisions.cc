#include "jepsen/checker/header_revisions.h"

#include <fmt/format.h>

#include <algorithm>

#include "jepsen/checker/analysis.h"

namespace cairn::jepsen {

absl::Status HeaderRevisions::Add(const History& history) {
  for (const Operation& operation : history.operations) {
    // A watch's responses and a cache follow a stream, which may lag the store. Other checkers order them.
    const bool may_lag = operation.f == "watched" || operation.f == "cached";
    if (operation.outcome != CallOutcome::kOk || !operation.node || may_lag) continue;
    MemberHistory& member = members_[*operation.node];
    if (operation.f == "rollback") {
      const auto since = operation.fields.find("since");
      if (since == operation.fields.end() || !since->is_number_integer())
        return absl::InvalidArgumentError("a rollback needs the integer \"since\"");
      member.rollbacks.push_back({since->get<Nanoseconds>(), operation.start, *operation.end});
    } else if (operation.revision) {
      member.responses.push_back({.start = operation.start,
                                  .end = *operation.end,
                                  .revision = *operation.revision,
                                  .f = &*names_.insert(operation.f).first,
                                  .process = operation.process});
    }
  }
  return absl::OkStatus();
}

Nanoseconds HeaderRevisions::MemberHistory::KeptUntil(const Response& response) const {
  Nanoseconds until = kNever;
  for (const Rollback& rollback : rollbacks) {
    if (rollback.since <= response.end && response.start <= rollback.end)
      until = std::min(until, rollback.start);
  }
  return until;
}

void HeaderRevisions::SetWitness(std::uint32_t node, const Response& earlier, const Response& later,
                                 HistoryVerdict& verdict) {
  verdict.explanation =
      fmt::format("n{} returned revision {} at {}, and revision {} to a request from {}", node,
                  earlier.revision, Seconds(earlier.end), later.revision, Seconds(later.start));
  for (const Response& response : {earlier, later}) {
    verdict.blame.push_back(verdict.operations.size());
    verdict.operations.push_back({.process = response.process,
                                  .f = *response.f,
                                  .start = response.start,
                                  .end = response.end,
                                  .outcome = CallOutcome::kOk,
                                  .node = node,
                                  .revision = response.revision});
  }
}

std::int64_t HeaderRevisions::CheckMember(std::uint32_t node, MemberHistory& member,
                                          HistoryVerdict& verdict) {
  std::ranges::sort(member.responses, {}, &Response::start);
  std::vector<Response> by_end = member.responses;
  std::ranges::sort(by_end, {}, &Response::end);
  auto completed = by_end.begin();
  std::map<Nanoseconds, Response> highest;  // Of the completed responses, by KeptUntil().
  std::int64_t violations = 0;
  for (const Response& response : member.responses) {
    for (; completed != by_end.end() && completed->end < response.start; ++completed) {
      Response& known = highest.try_emplace(member.KeptUntil(*completed), *completed).first->second;
      if (completed->revision > known.revision) known = *completed;
    }
    const auto higher = std::find_if(highest.upper_bound(response.end), highest.end(), [&](const auto& kept) {
      return kept.second.revision > response.revision;
    });
    if (higher == highest.end()) continue;
    ++violations;
    if (verdict.operations.empty()) SetWitness(node, higher->second, response, verdict);
  }
  return violations;
}

HistoryVerdict HeaderRevisions::Check() {
  HistoryVerdict verdict{.check = "monotonic revisions"};
  std::int64_t violations = 0;
  for (auto& [node, member] : members_) violations += CheckMember(node, member, verdict);
  if (violations > 0) {
    verdict.validity = Validity::kInvalid;
    verdict.reason = fmt::format("a member's revision went back in {} responses", violations);
  }
  return verdict;
}

}  // namespace cairn::jepsen

#include "raft/core/message.h"

#include <cstdint>
#include <variant>

#include "raft/core/member_config.h"

namespace cairn::raft {
namespace {

// Elections never reach this term. Adopting a higher one could overflow the next election's term.
constexpr Term kMaxTerm{std::uint64_t{1} << 63};

bool IsWellFormed(Term term, const AppendRequest& request) {
  if (request.previous.term > term) return false;
  EntryId before = request.previous;
  ClusterTime time;
  for (const Entry& entry : request.entries) {
    if (entry.id.index != Next(before.index) || entry.id.term < before.term || entry.id.term > term)
      return false;
    if (entry.time < time) return false;
    if (entry.kind == EntryKind::kMembership && !DecodeMembership(entry.payload.bytes()).ok()) return false;
    before = entry.id;
    time = entry.time;
  }
  return true;
}

bool IsWellFormed(Term term, const InstallSnapshot& request) {
  return request.meta.last.index > Index{} && request.meta.last.term <= term &&
         request.meta.config.IsValid() && !request.meta.config.voters.empty();
}

bool IsWellFormed(Term term, const VoteRequest& request) { return request.last_log.term < term; }

template <typename Body>
bool IsWellFormed(Term, const Body&) {
  return true;
}

}  // namespace

bool IsWellFormed(NodeId self, NodeId from, const RaftMessage& message) {
  if (from == NodeId{} || from == self || message.term == Term{} || message.term > kMaxTerm) return false;
  return std::visit([&](const auto& body) { return IsWellFormed(message.term, body); }, message.body);
}

}  // namespace cairn::raft

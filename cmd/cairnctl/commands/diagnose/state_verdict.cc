#include "cmd/cairnctl/commands/diagnose/state_verdict.h"

#include <fmt/format.h>

#include <map>

namespace cairn::ctl {
namespace {

struct ValueTally {
  bool differ = false;
  std::optional<std::uint64_t> majority;
};

template <typename Value>
ValueTally Count(const std::vector<MemberState>& members, std::optional<Value> MemberState::* reported) {
  std::map<std::uint64_t, std::size_t> votes;
  for (const MemberState& member : members) {
    if (member.*reported) votes[*(member.*reported)] += member.unconfirmed_copy ? 0 : 1;
  }
  ValueTally tally{.differ = votes.size() > 1, .majority = std::nullopt};
  for (const auto& [value, count] : votes) {
    if (count > members.size() / 2) tally.majority = value;
  }
  return tally;
}

// Returns an empty string if there is no mismatch.
template <typename Value>
std::string DescribeMismatch(const ValueTally& tally, const std::optional<Value>& reported,
                             std::string_view what) {
  if (!reported || !tally.differ || tally.majority == *reported) return "";
  return tally.majority ? fmt::format("; its {} differs from that of the majority", what)
                        : fmt::format("; members differ in the {}, and none has a majority", what);
}

}  // namespace

StateVerdict CompareStates(const std::vector<MemberState>& members) {
  const ValueTally digests = Count(members, &MemberState::digest);
  const ValueTally hashes = Count(members, &MemberState::hash);
  StateVerdict verdict{.text = "", .equal = true, .damaged = false};
  for (const MemberState& member : members) {
    std::string problems = DescribeMismatch(digests, member.digest, "digest") +
                           DescribeMismatch(hashes, member.hash, "history hash");
    if (!problems.empty() && member.unconfirmed_copy) problems += "; it is only a copy of another member";
    if (!member.finding.empty()) problems += "; it found itself damaged: " + member.finding;
    verdict.damaged = verdict.damaged || !problems.empty();
    if (!member.failure.empty()) {
      problems += "; not compared: " + member.failure;
    } else if (!member.digest || (!member.hash && !member.digest_only)) {
      problems += "; not compared: it is too far from the others at the moment, try again";
    }
    verdict.equal = verdict.equal && problems.empty();
    const std::string digest = member.digest ? fmt::format("{:016x}", *member.digest) : "unknown";
    const std::string hash = member.hash ? fmt::format("{:08x}", *member.hash) : "unknown";
    verdict.text += fmt::format("{}: digest {}, history {}{}\n", member.endpoint, digest, hash,
                                problems.empty() ? "; as the others" : problems);
  }
  return verdict;
}

}  // namespace cairn::ctl

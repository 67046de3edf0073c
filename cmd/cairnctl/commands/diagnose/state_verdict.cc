#include "cmd/cairnctl/commands/diagnose/state_verdict.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

namespace cairn::ctl {
namespace {

struct Opinions {
  bool differ = false;
  std::optional<std::uint64_t> of_majority;
};

template <typename Value>
Opinions Count(const std::vector<MemberState>& members, std::optional<Value> MemberState::* said) {
  std::map<std::uint64_t, std::size_t> votes;
  for (const MemberState& member : members) {
    if (member.*said) ++votes[*(member.*said)];
  }
  Opinions opinions{.differ = votes.size() > 1, .of_majority = std::nullopt};
  for (const auto& [value, count] : votes) {
    if (count > members.size() / 2) opinions.of_majority = value;
  }
  return opinions;
}

// Returns an empty string if there is no mismatch.
template <typename Value>
std::string Judge(const Opinions& opinions, const std::optional<Value>& said, std::string_view what) {
  if (!said || !opinions.differ || opinions.of_majority == *said) return "";
  return opinions.of_majority ? fmt::format("; its {} differs from that of the majority", what)
                              : fmt::format("; members differ in the {}, and none has a majority", what);
}

}  // namespace

StateVerdict JudgeStates(const std::vector<MemberState>& members) {
  const Opinions digests = Count(members, &MemberState::digest);
  const Opinions hashes = Count(members, &MemberState::hash);
  StateVerdict verdict{.text = "", .equal = true, .damaged = false};
  for (const MemberState& member : members) {
    std::string wrong = Judge(digests, member.digest, "digest") + Judge(hashes, member.hash, "history hash");
    if (!member.finding.empty()) wrong += "; it found itself damaged: " + member.finding;
    verdict.damaged = verdict.damaged || !wrong.empty();
    if (!member.failure.empty()) {
      wrong += "; not compared: " + member.failure;
    } else if (!member.digest || (!member.hash && !member.learner)) {
      wrong += "; not compared: it is too far from the others at the moment, try again";
    }
    verdict.equal = verdict.equal && wrong.empty();
    const std::string digest = member.digest ? fmt::format("{:016x}", *member.digest) : "unknown";
    const std::string hash = member.hash ? fmt::format("{:08x}", *member.hash) : "unknown";
    verdict.text += fmt::format("{}: digest {}, history {}{}\n", member.endpoint, digest, hash,
                                wrong.empty() ? "; as the others" : wrong);
  }
  return verdict;
}

}  // namespace cairn::ctl

#include "kv/supervisor/strangers.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <utility>

#include "kv/model/ctl_command.h"
#include "kv/model/text.h"

namespace cairn::kv::supervisor {
namespace {

using Stranger = Strangers::Stranger;

constexpr std::size_t kMaxStrangers = 16;
constexpr std::size_t kMaxStrangerTextBytes = 256;

SupervisorEvent EventOf(const Stranger& stranger, raft::NodeId self) {
  const std::string url = stranger.url().empty() ? "an unknown URL" : stranger.url();
  if (stranger.member() == self.value() && stranger.kind() == Stranger::COPY) {
    return {.is_warning = true,
            .text = fmt::format(
                "the other members do not admit this process, so it waits. If it is a copy, stop it, or "
                "start it once with --force-new-cluster to make a separate cluster. If it is the member, "
                "stop any other process of it, start all voters, and restart it; if its URL is not the "
                "recorded one, run `{}`",
                CtlCommand("", fmt::format("member update {:x} --peer-urls {}", self,
                                           stranger.url().empty() ? "URL" : ShellWord(url)))),
            .evidence = stranger.evidence()};
  }
  SupervisorEvent event{
      .is_warning = true,
      .text =
          "a member of another cluster has this cluster's --initial-cluster; it may be a copy or a "
          "restored backup, and is ignored",
      .evidence = fmt::format("it calls as '{}' at {}", stranger.name(), url)};
  if (stranger.kind() == Stranger::OTHER_CLUSTER) return event;
  if (!stranger.evidence().empty()) event.evidence += ", and " + stranger.evidence();
  event.member = raft::NodeId{stranger.member()};
  event.text = stranger.kind() == Stranger::COPY
                   ? "a process that is a copy of a member has called, and is not admitted"
                   : "a process with the name of a running member waits to take its place";
  return event;
}

}  // namespace

void Strangers::Note(const Sighting& sighting, Time now) {
  const auto text = [](const std::string& given) {
    return EscapeUnprintable(given.substr(0, kMaxStrangerTextBytes));
  };
  Stranger stranger;
  stranger.set_kind(sighting.kind);
  stranger.set_member(sighting.member.value());
  stranger.set_name(text(sighting.name));
  stranger.set_url(text(sighting.url));
  stranger.set_evidence(text(sighting.evidence));
  auto found = std::ranges::find_if(known_, [&](const Known& each) {
    return each.stranger.kind() == stranger.kind() && each.stranger.member() == stranger.member() &&
           each.stranger.url() == stranger.url();
  });
  if (found == known_.end()) {
    if (known_.size() == kMaxStrangers) known_.erase(std::ranges::min_element(known_, {}, &Known::last));
    found = known_.insert(known_.end(), {.stranger = {}, .run = sighting.run, .first = now, .last = now});
  }
  // Only a caller that keeps calling is reported, so a pause restarts the count. A cluster that calls now and
  // then merely has a dead member at this address.
  const bool has_paused = sighting.kind != Stranger::COPY && now - found->last > Timing::kCurrent;
  if (std::exchange(found->run, sighting.run) != sighting.run || has_paused) found->first = now;
  found->stranger = std::move(stranger);
  found->last = now;
}

// Finds the copies that ran beside their member's previous process and have since been admitted, for
// WasCopy(). A process that restarts after a crash also looks like a copy, until the stream of the previous
// one has ended. So two processes count as overlapping only if the copy has called for long enough to be
// reported, or if the connected one acknowledges entries more than 500 ms after the copy's first call, which
// is too late for a message that was in flight.
void Strangers::NoteOverlaps(const Step& step) {
  for (Known& each : known_) {
    const raft::NodeId member{each.stranger.member()};
    const auto stream = step.facts.streams.find(member);
    const auto follower = std::ranges::find(step.facts.raft.followers, member, &raft::FollowerStatus::id);
    if (each.stranger.kind() != Stranger::COPY || stream == step.facts.streams.end() ||
        follower == step.facts.raft.followers.end())
      continue;
    const bool has_advanced = std::exchange(each.match, follower->match) < follower->match;
    if (stream->second.run == each.run) {
      if (each.ran_beside == each.run) admitted_copies_[member] = each.run;
    } else if (each.is_reported || (has_advanced && step.now() - each.first > Timing::kOverlap)) {
      each.ran_beside = each.run;
    }
  }
  std::erase_if(admitted_copies_,
                [&](const auto& each) { return step.members().Find(each.first) == nullptr; });
}

// A member that restarts is rejected until the stream of its previous process has ended. So only a process
// that outlasts such a stream is reported, or routine restarts would raise alerts.
void Strangers::Run(const Step& step) {
  NoteOverlaps(step);
  std::erase_if(known_, [&](const Known& each) {
    const raft::NodeId member{each.stranger.member()};
    const auto stream = step.facts.streams.find(member);
    // A rejected process notes itself in each step.
    const bool is_admitted = member == step.self()
                                 ? each.last < step.now()
                                 : stream != step.facts.streams.end() && stream->second.run == each.run;
    return step.now() - each.last > 2 * Timing::kRefresh ||
           (is_admitted && each.stranger.kind() == Stranger::COPY);
  });
  const Timing::Duration grace = std::max(Timing::kGrace, 2 * step.options.timing.presence());
  for (Known& each : known_) {
    if (each.last - each.first >= grace && !std::exchange(each.is_reported, true))
      step.acts.events.push_back(EventOf(each.stranger, step.self()));
  }
}

bool Strangers::WasCopy(const Facts& facts, raft::NodeId member) const {
  const auto copy = admitted_copies_.find(member);
  const auto stream = facts.streams.find(member);
  return copy != admitted_copies_.end() && stream != facts.streams.end() &&
         stream->second.run == copy->second;
}

void Strangers::Describe(Time now, cairn::v1::MemberDetails& details) const {
  for (const Known& each : known_) {
    if (!each.is_reported) continue;
    Stranger& added = *details.add_strangers() = each.stranger;
    added.set_seconds_since_contact(
        std::chrono::duration_cast<std::chrono::seconds>(now - each.last).count());
  }
}

}  // namespace cairn::kv::supervisor

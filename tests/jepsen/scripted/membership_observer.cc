#include "tests/jepsen/scripted/membership_observer.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "jepsen/nemesis/disaster/survivors.h"
#include "raft/base/join_text.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

// In the order of a replacement.
constexpr auto kMembershipSteps = std::to_array<std::pair<const char*, const char*>>({
    {"leave", "joins again under a new ID"},
    {"wait", "waiting to join the cluster"},
    {"admit", "admitted a learner"},
    {"join", "joined the cluster as a learner"},
    {"snapshot", "a snapshot has replaced the state"},
    {"remove", "removed a member"},
    {"promote", "promoted a learner"},
});

}  // namespace

std::string MembershipStepIn(std::string_view line) {
  if (line.contains("founding a new cluster")) return "found";
  for (const auto& [step, words] : kMembershipSteps) {
    if (line.contains(words)) return step;
  }
  return "";
}

StepCrashes::StepCrashes(TortureCluster& cluster, std::size_t joiner, std::uint64_t seed)
    : cluster_(cluster), joiner_(joiner), rng_(seed) {
  for (std::size_t node = 0; node < cluster.size(); ++node) {
    log_.Follow(cluster.node(node).config().log);
    elections_.Follow(cluster.node(node).config().log);
  }
}

absl::Status StepCrashes::Poll(bool joint) {
  std::string latest;
  for (const auto& [step, words] : kMembershipSteps) {
    if (!passed_.contains(step) && log_.Find(step)) passed_.insert(latest = step);
  }
  if (joint && passed_.insert("joint").second) latest = "joint";
  return latest.empty() ? absl::OkStatus() : MaybeCrashAt(latest);
}

absl::Status StepCrashes::MaybeCrashAt(const std::string& step) {
  if (rng_.Chance(1, 2)) return absl::OkStatus();
  const std::uint64_t dice = rng_.Below(5);
  const std::string_view whom = dice == 0 ? "all" : (dice <= 2 ? "joiner" : "leader");
  std::vector<std::size_t> victims;
  for (std::size_t node = 0; node < cluster_.size(); ++node) {
    // A member that the fault has stopped stays down.
    if (!cluster_.node(node).running()) continue;
    if (whom == "all" || (whom == "joiner" ? node == joiner_ : elections_.Current(node) == "leads"))
      victims.push_back(node);
  }
  if (victims.empty()) return absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(cluster_.CheckAlive());
  cluster_.Kill(victims);
  crashes_.push_back(fmt::format("{} killed at {}", whom, step));
  SkipSteps();
  for (const std::size_t node : victims) CAIRN_RETURN_IF_ERROR(cluster_.Start(node));
  return absl::OkStatus();
}

std::string StepCrashes::description() const { return JoinText(crashes_, ", "); }

// The logs tell the leader without delay; a Status call may take longer than the step.
std::string StepCrashes::RoleIn(std::string_view line) {
  if (LeaderIn(line).empty()) return "";
  return WordAfter(line, " leading leader=").empty() ? "follows" : "leads";
}

namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

constexpr milliseconds kSampleInterval{25};
constexpr milliseconds kStepSyncDelay{10};
// An empty member listens for 3 s before it founds a cluster.
constexpr milliseconds kUntilFounding{5000};
// Short, since no step is noticed meanwhile.
constexpr kv::client::CallOptions kSampleCall{
    .timeout = milliseconds(300), .dial_timeout = milliseconds(100), .attempt_timeout = milliseconds(150)};
// For a machine on which the short call has not succeeded for kUntilSlow.
constexpr kv::client::CallOptions kSlowCall{.timeout = milliseconds(3000), .dial_timeout = milliseconds(500)};
constexpr milliseconds kUntilSlow{5000};
constexpr kv::client::CallOptions kIdCall{.timeout = milliseconds(20), .dial_timeout = milliseconds(5)};

// During a replacement by commands, the old member has the hidden port as its peer URL.
std::optional<std::size_t> NodeOfMember(TortureCluster& cluster, const kv::client::pb::Member& member) {
  for (std::size_t node = 0; node < cluster.size(); ++node) {
    const NodeConfig& config = cluster.node(node).config();
    for (const std::string& url : member.peerurls()) {
      if (url == config.peer_url() || url == config.url(config.hidden_port)) return node;
    }
  }
  return std::nullopt;
}

// A member that has not started yet has neither a name nor a client URL.
absl::Status CheckAttributes(const NodeConfig& config, const kv::client::pb::Member& member) {
  const auto is_own = [&](const std::string& url) {
    return url == config.url(config.client_port) || url == config.url(config.hidden_port);
  };
  if ((member.name().empty() || member.name() == config.name) &&
      std::ranges::all_of(member.clienturls(), is_own))
    return absl::OkStatus();
  return absl::InternalError(fmt::format("{} is listed with another name or client URL: {}", config.name,
                                         member.ShortDebugString()));
}

}  // namespace

MembershipObserver::MembershipObserver(TortureCluster& cluster) : cluster_(cluster) {
  for (std::size_t node = 0; node < cluster.size(); ++node) steps_.Follow(cluster.node(node).config().log);
  steps_.Skip();
}

absl::Status MembershipObserver::Start() {
  CAIRN_RETURN_IF_ERROR(AwaitConvergence());
  rules_.emplace(last_);
  for (const MembershipSample::Member& member : last_.members) first_ids_[member.node.value()] = member.id;
  return absl::OkStatus();
}

void MembershipObserver::Release(std::size_t node) {
  rules_.value().Release(node);
  released_at_.try_emplace(node, steady_clock::now());
}

void MembershipObserver::Retire(std::size_t node) {
  Release(node);
  retired_.insert(node);
}

void MembershipObserver::KeepOnly(std::size_t survivor) {
  last_.members = {{.id = first_ids_.at(survivor), .node = survivor}};
  rules_.emplace(last_);
}

absl::Status MembershipObserver::Resize(std::size_t size) {
  size_ = size;
  const auto response = cluster_.RetryForValue(
      [&] { return cluster_.client().cluster().Resize(static_cast<std::uint32_t>(size)); });
  CAIRN_RETURN_IF_ERROR(Annotate(response.status(), fmt::format("cannot resize to {}", size)));
  return AddSample(*response);
}

absl::StatusOr<v1::ResizeResponse> MembershipObserver::ReadMembership(
    const kv::client::CallOptions& options) {
  if (cluster_.options().self_managed) return cluster_.client().cluster().Resize(0, options);
  CAIRN_ASSIGN_OR_RETURN(const kv::client::pb::MemberListResponse list,
                         cluster_.client().cluster().MemberList(options));
  v1::ResizeResponse response;
  response.set_size(static_cast<std::uint32_t>(size_));
  for (const kv::client::pb::Member& member : list.members()) {
    if (member.islearner() && !NodeOfMember(cluster_, member)) continue;  // Of the `members` workload.
    *(member.islearner() ? response.add_joining() : response.add_voters()) = member;
  }
  return response;
}

absl::Status MembershipObserver::AddSample(const v1::ResizeResponse& response) {
  sampled_at_ = steady_clock::now();
  last_ = {.size = response.size(), .members = {}};
  for (const bool votes : {true, false}) {
    for (const kv::client::pb::Member& member : votes ? response.voters() : response.joining()) {
      const std::optional<std::size_t> node = NodeOfMember(cluster_, member);
      last_.members.push_back({.id = member.id(), .node = node, .votes = votes});
      if (node) CAIRN_RETURN_IF_ERROR(CheckAttributes(cluster_.node(*node).config(), member));
    }
  }
  if (last_.size != size_)
    return absl::InternalError(fmt::format("the declared size is {} instead of {}", last_.size, size_));
  return rules_ ? rules_->Check(last_) : absl::OkStatus();
}

absl::Status MembershipObserver::CheckRetiredIds() {
  for (const std::size_t node : retired_) {
    const auto status = cluster_.client().maintenance().Status(node, kIdCall);
    if (status.ok() && status->header().member_id() == first_ids_.at(node))
      return absl::DataLossError(fmt::format("n{} lost its data, and runs under its old ID", node + 1));
  }
  return absl::OkStatus();
}

absl::Status MembershipObserver::Poll(StepCrashes* crashes) {
  if (const std::optional<std::size_t> founder = steps_.Find("found"))
    return absl::DataLossError(fmt::format("n{} founded a second cluster", *founder + 1));
  if (check_) CAIRN_RETURN_IF_ERROR(check_());
  has_new_sample_ = false;
  if (steady_clock::now() >= next_sample_) {
    CAIRN_RETURN_IF_ERROR(CheckRetiredIds());
    const bool is_slow = steady_clock::now() - sampled_at_ > kUntilSlow;
    const absl::StatusOr<v1::ResizeResponse> response = ReadMembership(is_slow ? kSlowCall : kSampleCall);
    next_sample_ = steady_clock::now() + kSampleInterval;
    has_new_sample_ = response.ok();
    if (response.ok()) CAIRN_RETURN_IF_ERROR(AddSample(*response));
  }
  if (crashes == nullptr) return absl::OkStatus();
  const auto is_joint = [this](const auto& first) {
    return KeepsId(first.first) && HasNewVoter(first.first);
  };
  return crashes->Poll(has_new_sample_ && std::ranges::any_of(first_ids_, is_joint));
}

absl::Status MembershipObserver::Await(const std::string& what, absl::FunctionRef<bool()> condition,
                                       StepCrashes* crashes) {
  if (crashes != nullptr) {
    crashes->SkipSteps();
    for (std::size_t node = 0; node < cluster_.size(); ++node)
      cluster_.node(node).gate().Delay(kStepSyncDelay);
  }
  absl::Status status;
  const absl::Status waited = cluster_.Await(what, kDisasterTimeout, [&] {
    status = Poll(crashes);
    return !status.ok() || condition();
  });
  for (std::size_t node = 0; crashes != nullptr && node < cluster_.size(); ++node)
    cluster_.node(node).gate().Open();
  // A member that joins again empties its store within the same process.
  for (const auto& [node, since] : released_at_)
    cluster_.node(node).rollback_log().LostData(since, steady_clock::now());
  if (absl::IsDeadlineExceeded(waited)) return Annotate(waited, DescribeLastSample());
  return waited.ok() ? status : waited;
}

absl::Status MembershipObserver::ObserveFor(milliseconds time, StepCrashes* crashes) {
  const auto end = steady_clock::now() + time;
  return Await("the end of the observation", [&] { return steady_clock::now() >= end; }, crashes);
}

absl::Status MembershipObserver::AwaitSample() {
  return Await("a quorum", [this] { return has_new_sample_; });
}

absl::Status MembershipObserver::AwaitConvergence(StepCrashes* crashes) {
  return Await(fmt::format("{} voters that serve", size_), [this] { return HasConverged(); }, crashes);
}

absl::Status MembershipObserver::StartWithoutQuorum(const std::vector<std::size_t>& nodes) {
  for (const std::size_t node : nodes) CAIRN_RETURN_IF_ERROR(cluster_.Start(node));
  const auto end = steady_clock::now() + kUntilFounding;
  CAIRN_RETURN_IF_ERROR(
      Await("the end of the observation", [&] { return has_new_sample_ || steady_clock::now() >= end; }));
  return has_new_sample_ ? absl::DataLossError("a linearizable read succeeded without a quorum")
                         : absl::OkStatus();
}

bool MembershipObserver::HasNewVoter(std::size_t node) const {
  return std::ranges::any_of(last_.members, [&](const MembershipSample::Member& member) {
    return member.node == node && member.votes && member.id != first_ids_.at(node);
  });
}

bool MembershipObserver::HasConverged() {
  if (!has_new_sample_ || last_.members.size() != size_ || last_.voting_nodes() != size_ ||
      std::ranges::any_of(retired_, [this](std::size_t node) { return KeepsId(node); }))
    return false;
  return std::ranges::all_of(last_.members, [this](const MembershipSample::Member& member) {
    if (!member.node || *member.node >= size_) return false;
    const auto status = cluster_.StatusOf(*member.node);
    return status.ok() && status->header().member_id() == member.id &&
           cluster_.client().maintenance().Health(*member.node, kSlowCall).ok();
  });
}

std::string MembershipObserver::DescribeLastSample() const {
  std::string text = "last listed";
  for (const MembershipSample::Member& member : last_.members)
    text += fmt::format(" n{}={:x}{}", member.node ? *member.node + 1 : 0, member.id,
                        member.votes ? "" : " (learner)");
  return text;
}

}  // namespace cairn::jepsen

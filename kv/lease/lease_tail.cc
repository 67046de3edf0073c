#include "kv/lease/lease_tail.h"

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>

#include "cairn/command.pb.h"
#include "etcd/rpc.pb.h"
#include "kv/lease/slack.h"
#include "raft/base/assert.h"

namespace cairn::kv {
namespace {

std::optional<Command> WithoutEnvelopes(Command command) {
  if (command.kind == CommandKind::kAsUser) {
    const std::optional<UserCommand> inner = DecodeAsUser(command.body);
    if (!inner) return std::nullopt;
    command = inner->command;
  }
  if (command.kind != CommandKind::kInSession) return command;
  const std::optional<SessionCommand> inner = DecodeInSession(command.body);
  return inner ? std::optional(inner->command) : std::nullopt;
}

template <typename Request>
Request Parsed(const Command& command) {
  Request request;
  return request.ParseFromArray(command.body.data(), static_cast<int>(command.body.size())) ? request
                                                                                            : Request();
}

}  // namespace

void LeaseTail::Update(raft::Index applied, std::span<const raft::Entry> unapplied) {
  for (; !order_.empty() && order_.front().first <= applied; order_.pop_front()) {
    const auto events = events_.find(order_.front().second);
    events->second.erase(events->second.begin());
    if (events->second.empty()) events_.erase(events);
  }
  read_ = std::max(read_, applied);
  const std::size_t known = read_.value() - applied.value();
  CAIRN_ASSERT(known <= unapplied.size(), "read={} applied={} unapplied={}", read_, applied,
               unapplied.size());
  for (const raft::Entry& entry : unapplied.subspan(known)) Read(entry);
}

// A renewal counts only outside envelopes, where nothing can reject it.
void LeaseTail::Read(const raft::Entry& entry) {
  CAIRN_ASSERT(entry.id.index == Next(read_), "entry {} after {}", entry.id.index, read_);
  read_ = entry.id.index;
  if (entry.kind != raft::EntryKind::kCommand) return;
  const absl::StatusOr<Command> command = DecodeCommand(entry.payload.bytes());
  if (!command.ok()) return;
  const auto add = [&](CommandKind kind, const auto& ids) {
    for (const std::int64_t id : ids) {
      events_[LeaseId{id}].push_back({.index = read_, .time = entry.time, .kind = kind});
      order_.emplace_back(read_, LeaseId{id});
    }
  };
  if (command->kind == CommandKind::kLeaseRenew)
    return add(command->kind, Parsed<v1::RenewLeases>(*command).ids());
  const std::optional<Command> inner = WithoutEnvelopes(*command);
  if (!inner) return;
  if (inner->kind == CommandKind::kLeaseExpire) add(inner->kind, Parsed<v1::ExpireLeases>(*inner).ids());
  if (inner->kind == CommandKind::kLeaseGrant)
    add(inner->kind, std::array{Parsed<etcdserverpb::LeaseGrantRequest>(*inner).id()});
  if (inner->kind == CommandKind::kLeaseRevoke)
    add(inner->kind, std::array{Parsed<etcdserverpb::LeaseRevokeRequest>(*inner).id()});
}

std::span<const LeaseTail::Event> LeaseTail::EventsOf(LeaseId id) const {
  const auto events = events_.find(id);
  return events == events_.end() ? std::span<const Event>() : events->second;
}

bool LeaseTail::IsChanging(LeaseId id, raft::Index commit) const {
  return std::ranges::any_of(EventsOf(id), [&](const Event& event) {
    return event.kind == CommandKind::kLeaseExpire ||
           (event.kind != CommandKind::kLeaseRenew && event.index <= commit);
  });
}

// Decides how much time a client may be promised. Cluster time never runs faster than real time, and a later
// leader keeps the lease until its deadline plus the slack, or for a TTL (EndOf()). That leader's log ends:
//
// - Before an uncommitted renewal. It then continues from a cluster time no later than that renewal's, so the
//   lease has what it had left then. That does not shrink while the renewal waits for a slow disk, because
//   this leader's time is discarded with its entries.
// - After all logged renewals. Then the last deadline counts, from `at`.
//
// The least of these is certain.
LeaseTail::Renewed LeaseTail::Find(LeaseId id, GrantedLease lease, raft::Index commit, ClusterTime at) const {
  const std::uint64_t slack_ms = SlackMs(lease);
  std::uint64_t honoured = TtlMs(lease);
  const auto continue_from = [&](ClusterTime time) {
    honoured = std::min(honoured, MsUntil(ClusterTime{lease.deadline.value() + slack_ms}, time));
  };
  for (const Event& event : EventsOf(id)) {
    if (event.kind != CommandKind::kLeaseRenew) continue;
    if (event.index > commit) continue_from(std::min(event.time, at));
    lease.deadline = std::max(lease.deadline, ClusterTime{event.time.value() + TtlMs(lease)});
  }
  continue_from(at);
  return {.lease = lease, .honoured_ms = honoured};
}

bool LeaseTail::IsRenewedAt(LeaseId id, ClusterTime time) const {
  const std::span<const Event> events = EventsOf(id);
  return !events.empty() && events.back().kind == CommandKind::kLeaseRenew && events.back().time >= time;
}

}  // namespace cairn::kv

#include "kv/feature/etcd/takeover/local_cluster.h"

#include <algorithm>
#include <utility>

#include "cairn/command.pb.h"
#include "etcd/rpc.pb.h"
#include "kv/apply/authorize.h"
#include "kv/apply/kv_result.h"
#include "kv/model/errors.h"
#include "kv/model/monotonic_time.h"
#include "kv/store/schema/follow_rows.h"
#include "raft/base/assert.h"
#include "raft/base/checksum.h"
#include "raft/base/status.h"

namespace cairn::kv::etcd::takeover {
namespace {

constexpr std::size_t kWindowEntries = 512;
constexpr std::size_t kWindowBytes = 2 << 20;

raft::AwaitedStatus StartProposal(raft::Group& group, Payload command) {
  raft::AwaitedStatus applied;
  group.Propose(std::move(command), [set = applied.Setter()](const auto& result) {
    set(result.ok() ? static_cast<KvResult&>(**result).status : result.status());
  });
  return applied;
}

}  // namespace

absl::Status LocalGroup::Propose(CommandKind kind, std::string_view body) {
  ProposalWindow window(*this);
  CAIRN_RETURN_IF_ERROR(window.Add(kind, body));
  return window.Drain();
}

absl::Status LocalGroup::Enter(FollowPhase phase, FollowState state) {
  state.phase = phase;
  ++state.version;
  return Propose(CommandKind::kFollowState, schema::EncodeFollow(state));
}

absl::Status LocalGroup::Compact(Revision revision) {
  etcdserverpb::CompactionRequest request;
  request.set_revision(revision.value());
  const Payload command = EncodeCommand(CommandKind::kCompact, request.SerializeAsString());
  const absl::Status status = Await(StartProposal(group_, AsRoot(*database_.auth(), command)));
  return status == errors::Compacted() ? absl::OkStatus() : status;
}

absl::Status LocalGroup::Barrier() {
  const raft::AwaitedStatus confirmed;
  group_.ReadBarrier(confirmed.Setter());
  return Await(confirmed);
}

absl::Status LocalGroup::Await(const raft::AwaitedStatus& result) {
  while (!result.WaitFor(std::chrono::milliseconds(50))) {
    if (stopped_) return errors::Stopped();
  }
  return result.Wait();
}

absl::Status LocalGroup::AwaitRevision(Revision revision, MonotonicTime deadline) {
  const absl::MutexLock lock(&mu_);
  const auto reached = [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) { return stopped_ || revision_ >= revision; };
  if (!mu_.AwaitWithTimeout(absl::Condition(&reached), TimeUntil(deadline))) return errors::Timeout();
  return revision_ >= revision ? absl::OkStatus() : errors::Stopped();
}

absl::Status LocalGroup::CheckLeads(std::optional<std::uint64_t> version) const {
  if (stopped_ || !group_.status().is_leader() || (version && state().version != *version))
    return errors::FollowConflict();
  return absl::OkStatus();
}

absl::Status LocalGroup::CheckWritable() const {
  const std::shared_ptr<const Alarms> alarms = database_.alarms();
  if (alarms->Has(AlarmType::kCorrupt)) return errors::Corrupt();
  return alarms->Has(AlarmType::kNoSpace) || alarms->DisksAreLow(database_.members()->config)
             ? errors::NoSpace()
             : absl::OkStatus();
}

absl::Status LocalGroup::CheckNoOwnData() const {
  const bool used =
      revision() != kFirstRevision || database_.auth()->revision > 1 || database_.leases().leases->size() > 0;
  return used && state().phase == FollowPhase::kNone ? errors::FollowerNotEmpty() : absl::OkStatus();
}

bool LocalGroup::Sleep(absl::Duration time) {
  const absl::MutexLock lock(&mu_);
  return !mu_.AwaitWithTimeout(absl::Condition(this, &LocalGroup::stopped), time);
}

void LocalGroup::Stop() {
  const absl::MutexLock lock(&mu_);
  stopped_ = true;
}

void LocalGroup::OnRevisions(std::span<const std::shared_ptr<const RevisionEvents>> revisions) {
  next_.OnRevisions(revisions);
  if (EtcdIsAuthority(phase())) {
    const auto now = std::chrono::steady_clock::now();
    // A deletion may be the expiry of a lease, which is no client's write.
    for (const auto& each : revisions)
      origins_.OnApplied(each->revision, !std::ranges::all_of(each->events, &Event::deletion), now);
  }
  const absl::MutexLock lock(&mu_);
  CAIRN_ASSERT(revisions.back()->revision >= revision_, "revision {} after {}", revisions.back()->revision,
               revision_);
  revision_ = revisions.back()->revision;
}

void LocalGroup::OnStateReplaced(Revision current, Revision compacted) {
  next_.OnStateReplaced(current, compacted);
  const absl::MutexLock lock(&mu_);
  revision_ = current;
}

absl::Status ProposalWindow::Add(CommandKind kind, std::string_view body) {
  Payload command = EncodeCommand(kind, body);
  if (command.size() <= kEntryBytes) return AddEntry(std::move(command));
  v1::SourcePart part;
  part.set_checksum(Checksum(command.bytes()));
  for (std::size_t offset = 0; offset < command.size(); offset += kEntryBytes) {
    part.set_number(static_cast<std::uint32_t>(offset / kEntryBytes));
    part.set_last(offset + kEntryBytes >= command.size());
    part.set_data(std::string(command.bytes().substr(offset, kEntryBytes)));
    CAIRN_RETURN_IF_ERROR(AddEntry(EncodeCommand(CommandKind::kSourcePart, part.SerializeAsString())));
  }
  return absl::OkStatus();
}

absl::Status ProposalWindow::AddEntry(Payload command) {
  while (!in_flight_.empty() && (in_flight_.size() >= kWindowEntries || bytes_ >= kWindowBytes ||
                                 in_flight_.front().first.WaitFor({}))) {
    CAIRN_RETURN_IF_ERROR(AwaitOldest());
  }
  const std::size_t size = command.size();
  bytes_ += size;
  in_flight_.emplace_back(StartProposal(local_.group(), std::move(command)), size);
  return absl::OkStatus();
}

absl::Status ProposalWindow::Drain() {
  while (!in_flight_.empty()) CAIRN_RETURN_IF_ERROR(AwaitOldest());
  return absl::OkStatus();
}

absl::Status ProposalWindow::AwaitOldest() {
  auto [result, size] = std::move(in_flight_.front());
  in_flight_.pop_front();
  CAIRN_ASSERT(bytes_ >= size, "bytes={} size={}", bytes_, size);
  bytes_ -= size;
  return local_.Await(result);
}

}  // namespace cairn::kv::etcd::takeover

#include "tests/sim/snapshot_carrier.h"

#include <string>
#include <utility>

#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::sim {
namespace {

constexpr std::size_t kPiece = 8 << 10;

}  // namespace

struct SnapshotCarrier::Transfer {
  raft::NodeId from;
  raft::NodeId to;
  raft::Term term;
  std::weak_ptr<SimProcess> source;
  std::weak_ptr<SimProcess> target;
  std::unique_ptr<raft::SnapshotSource> image;
  std::unique_ptr<raft::SnapshotSink> sink;
  bool stray = false;
  SimClock::Micros stall = 0;
  // The sink's position and the target's number of installs, after the last piece.
  std::optional<raft::SnapshotSink::Position> reached = {};
  std::uint64_t installs = 0;
};

void SnapshotCarrier::Send(raft::NodeId from, raft::NodeId to, raft::Term term) { Plan(from, to, term); }

void SnapshotCarrier::SendStray(raft::NodeId from, raft::NodeId to, raft::Term term, SimClock::Micros stall) {
  const auto transfer = Plan(from, to, term);
  transfer->stray = true;
  transfer->stall = stall;
}

void SnapshotCarrier::Answer(const Transfer& transfer, std::optional<raft::Index> index) {
  const auto process = transfer.source.lock();
  if (process == nullptr || transfer.stray) return;
  process->Post([to = transfer.to, index](raft::Replica& replica) { replica.OnSnapshotSent(to, index); });
}

std::shared_ptr<SnapshotCarrier::Transfer> SnapshotCarrier::Plan(raft::NodeId from, raft::NodeId to,
                                                                 raft::Term term) {
  auto transfer = std::make_shared<Transfer>(Transfer{.from = from,
                                                      .to = to,
                                                      .term = term,
                                                      .source = process_of_(from),
                                                      .target = {},
                                                      .image = nullptr,
                                                      .sink = nullptr});
  clock_.After(rng_.Between(1000, 20'000), [this, transfer] { Begin(transfer); });
  return transfer;
}

void SnapshotCarrier::Begin(const std::shared_ptr<Transfer>& transfer) {
  const auto source = transfer->source.lock();
  if (source == nullptr) return;
  const auto target = process_of_(transfer->to);
  transfer->target = target;
  if (target == nullptr || Interrupted(*transfer)) return Answer(*transfer, std::nullopt);
  if (!MayCome(*transfer)) return Answer(*transfer, std::nullopt);
  coming_[transfer->to] = transfer;
  auto image = source->database().state_machine().OpenSnapshot();
  CAIRN_ASSERT(image.ok(), "{}", MessageOf(image.status()));
  transfer->image = *std::move(image);
  auto sink = target->database().state_machine().ReceiveSnapshot(transfer->image->meta(),
                                                                 transfer->image->manifest());
  CAIRN_ASSERT(sink.ok(), "{}", MessageOf(sink.status()));
  transfer->sink = *std::move(sink);
  GoOn(transfer);
}

// As the transport's receiver has it: one at a time, and that of a later term ends the one before.
bool SnapshotCarrier::MayCome(const Transfer& transfer) {
  const std::shared_ptr<Transfer> other = coming_[transfer.to].lock();
  if (other == nullptr || other->sink == nullptr) return true;
  if (!other->stray && other->term >= transfer.term && !Interrupted(*other)) return false;
  other->sink.reset();
  return true;
}

bool SnapshotCarrier::Interrupted(const Transfer& transfer) const {
  return transfer.source.expired() || transfer.target.expired() ||
         !net_.Connected(transfer.from, transfer.to) || !net_.Connected(transfer.to, transfer.from);
}

void SnapshotCarrier::GoOn(const std::shared_ptr<Transfer>& transfer) {
  // One in a hundred pieces is lost with its stream.
  if (transfer->sink == nullptr || Interrupted(*transfer) || rng_.Chance(1, 100)) {
    transfer->sink.reset();
    return Answer(*transfer, std::nullopt);
  }
  const raft::SnapshotSink::Position at = transfer->sink->next();
  // Only the install of an earlier snapshot may clear what has arrived.
  const std::uint64_t installs = transfer->target.lock()->snapshots_installed();
  CAIRN_ASSERT(at == transfer->reached.value_or(at) || installs != transfer->installs,
               "member {} lost part of a snapshot while receiving it", transfer->to);
  if (at.file == transfer->image->files().size()) return End(transfer);
  std::string bytes;
  absl::Status status = transfer->image->Read(at.file, at.offset, kPiece, bytes);
  status.Update(transfer->sink->Write(at, bytes));
  CAIRN_ASSERT(status.ok(), "{}", MessageOf(status));
  transfer->reached = transfer->sink->next();
  transfer->installs = installs;
  clock_.After(std::exchange(transfer->stall, 0) + rng_.Between(200, 3000),
               [this, transfer] { GoOn(transfer); });
}

void SnapshotCarrier::End(const std::shared_ptr<Transfer>& transfer) {
  const absl::Status finished = transfer->sink->Finish();
  CAIRN_ASSERT(finished.ok(), "{}", MessageOf(finished));
  if (rng_.Chance(7, 8)) {
    transfer->target.lock()->Receive(transfer->from, transfer->term, std::move(transfer->sink));
    return Answer(*transfer, transfer->image->meta().last.index);
  }
  // The sender gives up while the receiver syncs the files: this one comes late, maybe with the next.
  Answer(*transfer, std::nullopt);
  clock_.After(rng_.Below(300'000), [transfer, sink = std::move(transfer->sink)]() mutable {
    if (const auto target = transfer->target.lock())
      target->Receive(transfer->from, transfer->term, std::move(sink));
  });
}

}  // namespace cairn::sim

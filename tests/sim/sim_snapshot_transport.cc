#include "tests/sim/sim_snapshot_transport.h"

#include <string>
#include <utility>

#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::sim {
namespace {

constexpr std::size_t kChunkBytes = 8 << 10;

}  // namespace

struct SimSnapshotTransport::Transfer {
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

void SimSnapshotTransport::Send(raft::NodeId from, raft::NodeId to, raft::Term term) {
  ScheduleTransfer(from, to, term);
}

void SimSnapshotTransport::SendStray(raft::NodeId from, raft::NodeId to, raft::Term term,
                                     SimClock::Micros stall) {
  const auto transfer = ScheduleTransfer(from, to, term);
  transfer->stray = true;
  transfer->stall = stall;
}

void SimSnapshotTransport::ReportResult(const Transfer& transfer, std::optional<raft::Index> index) {
  const auto process = transfer.source.lock();
  if (process == nullptr || transfer.stray) return;
  process->Post([to = transfer.to, index](raft::Replica& replica) { replica.OnSnapshotSent(to, index); });
}

std::shared_ptr<SimSnapshotTransport::Transfer> SimSnapshotTransport::ScheduleTransfer(raft::NodeId from,
                                                                                       raft::NodeId to,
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

void SimSnapshotTransport::Begin(const std::shared_ptr<Transfer>& transfer) {
  const auto source = transfer->source.lock();
  if (source == nullptr) return;
  const auto target = process_of_(transfer->to);
  transfer->target = target;
  if (target == nullptr || Interrupted(*transfer)) return ReportResult(*transfer, std::nullopt);
  if (!Admit(*transfer)) return ReportResult(*transfer, std::nullopt);
  incoming_[transfer->to] = transfer;
  auto image = source->database().state_machine().OpenSnapshot();
  CAIRN_ASSERT(image.ok(), "{}", MessageOf(image.status()));
  transfer->image = *std::move(image);
  auto sink = target->database().state_machine().ReceiveSnapshot(transfer->image->meta(),
                                                                 transfer->image->manifest());
  CAIRN_ASSERT(sink.ok(), "{}", MessageOf(sink.status()));
  transfer->sink = *std::move(sink);
  SendChunk(transfer);
}

// As the transport's receiver has it: one at a time, and that of a later term ends the one before.
bool SimSnapshotTransport::Admit(const Transfer& transfer) {
  const std::shared_ptr<Transfer> other = incoming_[transfer.to].lock();
  if (other == nullptr || other->sink == nullptr) return true;
  if (!other->stray && other->term >= transfer.term && !Interrupted(*other)) return false;
  other->sink.reset();
  return true;
}

bool SimSnapshotTransport::Interrupted(const Transfer& transfer) const {
  return transfer.source.expired() || transfer.target.expired() ||
         !net_.Connected(transfer.from, transfer.to) || !net_.Connected(transfer.to, transfer.from);
}

void SimSnapshotTransport::SendChunk(const std::shared_ptr<Transfer>& transfer) {
  // One in a hundred pieces is lost with its stream.
  if (transfer->sink == nullptr || Interrupted(*transfer) || rng_.Chance(1, 100)) {
    transfer->sink.reset();
    return ReportResult(*transfer, std::nullopt);
  }
  const raft::SnapshotSink::Position at = transfer->sink->next();
  // Only the install of an earlier snapshot may clear what has arrived.
  const std::uint64_t installs = transfer->target.lock()->snapshots_installed();
  CAIRN_ASSERT(at == transfer->reached.value_or(at) || installs != transfer->installs,
               "member {} lost part of a snapshot while receiving it", transfer->to);
  if (at.file == transfer->image->files().size()) return End(transfer);
  std::string bytes;
  absl::Status status = transfer->image->Read(at.file, at.offset, kChunkBytes, bytes);
  status.Update(transfer->sink->Write(at, bytes));
  CAIRN_ASSERT(status.ok(), "{}", MessageOf(status));
  transfer->reached = transfer->sink->next();
  transfer->installs = installs;
  const SimClock::Micros on_line = net_.TransferTime(transfer->from, transfer->to, bytes.size());
  clock_.After(std::exchange(transfer->stall, 0) + on_line + rng_.Between(200, 3000),
               [this, transfer] { SendChunk(transfer); });
}

void SimSnapshotTransport::End(const std::shared_ptr<Transfer>& transfer) {
  const absl::Status finished = transfer->sink->Finish();
  CAIRN_ASSERT(finished.ok(), "{}", MessageOf(finished));
  if (rng_.Chance(7, 8)) {
    transfer->target.lock()->Receive(transfer->from, transfer->term, std::move(transfer->sink));
    return ReportResult(*transfer, transfer->image->meta().last.index);
  }
  // The sender gives up while the receiver syncs the files: this one comes late, maybe with the next.
  ReportResult(*transfer, std::nullopt);
  clock_.After(rng_.Below(300'000), [transfer, sink = std::move(transfer->sink)]() mutable {
    if (const auto target = transfer->target.lock())
      target->Receive(transfer->from, transfer->term, std::move(sink));
  });
}

}  // namespace cairn::sim

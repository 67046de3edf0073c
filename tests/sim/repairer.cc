#include "tests/sim/repairer.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "raft/base/assert.h"
#include "raft/base/rng.h"
#include "raft/base/status.h"
#include "raft/log/metadata.h"
#include "raft/log/rebuild.h"
#include "raft/transport/wire_convert.h"
#include "tests/sim/cluster.h"
#include "tests/sim/sim_disk.h"

namespace cairn::sim {
namespace {

enum class FileDamage : std::uint8_t { kFlippedBit, kZeroedBlock, kTruncated, kMissing };
constexpr std::uint64_t kFileDamages = 4;

// Damages one segment, or the metadata file, where it holds data. The end of the log is chosen most often.
void DamageLogFile(raft::SimDisk& disk, FileDamage kind, Rng& rng) {
  std::vector<std::string> segments = disk.List().value();
  std::erase_if(segments, [](const std::string& name) { return !raft::GenerationOf(name); });
  std::string name = rng.Chance(1, 2) ? segments.back() : segments[rng.Below(segments.size())];
  if (rng.Chance(1, 16)) name = raft::kLogMetadataFile;

  std::string bytes = disk.Contents(name);
  const std::uint64_t used = bytes.find_last_not_of('\0') + 1;
  const std::uint64_t at =
      used - 1 - rng.Below(rng.Chance(1, 2) ? used : std::min<std::uint64_t>(used, 1000));
  switch (kind) {
    case FileDamage::kFlippedBit:
      bytes[at] = static_cast<char>(bytes[at] ^ (1 << rng.Below(8)));
      break;
    case FileDamage::kZeroedBlock: {
      const std::uint64_t block = rng.Chance(1, 2) ? 512 : 4096;
      const std::uint64_t begin = at / block * block;
      std::fill_n(bytes.data() + begin, std::min(block, bytes.size() - begin), '\0');
      break;
    }
    case FileDamage::kTruncated:
      bytes.resize(at);
      break;
    case FileDamage::kMissing:
      CAIRN_ASSERT(disk.Remove(name).ok() && disk.SyncDirectory().ok(), "cannot remove {}", name);
      return;
  }
  disk.Put(name, std::move(bytes));
}

}  // namespace

void Repairer::Damage(std::uint64_t id, const std::function<void()>& damage) {
  CAIRN_ASSERT(!busy(), "member {} is still damaged", member_);
  cluster_.Crash(id, CrashKind::kProcess);
  cluster_.member(id).disk().Repair();  // A failed sync of the metadata file would be a second damage.
  damage();
  cluster_.member(id).ClearRecoveryBound();
  member_ = id;
  repaired_ = false;
  StartMember();
}

void Repairer::DamageAtRandom(std::uint64_t id) {
  Damage(id, [&member = cluster_.member(id), &rng = cluster_.rng()] {
    const std::uint64_t dice = rng.Below(8);
    if (dice <= 1) member.LoseStore();
    if (dice >= 1) DamageLogFile(member.disk(), static_cast<FileDamage>(rng.Below(kFileDamages)), rng);
  });
}

void Repairer::StartMember() {
  SimMember& member = cluster_.member(member_);
  absl::Status status = cluster_.IsRetired(member_) ? absl::OkStatus() : member.Start();
  if (status.ok()) {
    member_ = 0;
    return;
  }
  if (absl::IsDataLoss(status)) {
    CAIRN_ASSERT(!repaired_, "member {} is damaged after its repair: {}", member_, MessageOf(status));
    status = raft::CheckVoteIsKnown(member.disk());
  }
  if (!status.ok()) return Restart(status);
  std::vector<std::string> urls;
  for (std::uint64_t id = 1; id <= cluster_.size(); ++id) {
    if (id != member_ && !cluster_.IsRetired(id)) urls.push_back(fmt::format("http://m{}:2380", id));
  }
  search_ = std::make_unique<kv::repair::SourceSearch>(raft::NodeId{member_}, urls);
  Step({});
}

void Repairer::Step(const std::vector<kv::repair::Response>& responses) {
  SimMember& member = cluster_.member(member_);
  Rng& rng = cluster_.rng();
  const bool crashes = rng.Chance(1, 25);
  if (crashes) member.disk().CrashAt(member.disk().operations_begun() + rng.Below(12));
  absl::StatusOr<kv::repair::RepairCall> call =
      recovery_ ? recovery_->Step(responses) : search_->Step(responses);
  if (crashes) {
    ++counts_.crashes;
    member.LosePower();
    return Restart(last_error_);
  }
  if (!call.ok()) return Restart(call.status());
  if (!call->urls.empty()) return Send(*std::move(call));
  if (recovery_ == nullptr) {
    recovery_ = std::make_unique<kv::repair::RepairProcedure>(search_->source(), member.RepairTarget());
    return Step({});
  }
  ++(recovery_->snapshot_reason().ok() ? counts_.by_entries : counts_.by_snapshot);
  repaired_ = true;
  member.StoreWasRepaired();
  member.LosePower();  // A completed repair is durable.
  Restart(absl::OkStatus());
}

void Repairer::Restart(absl::Status why) {
  last_error_ = std::move(why);
  recovery_.reset();
  cluster_.member(member_).disk().KillProcess();
  cluster_.clock().After(cluster_.rng().Below(50 * kMillisecond), [this] { StartMember(); });
}

void Repairer::Send(kv::repair::RepairCall call) {
  call.request.set_cluster(1);
  call.request.set_member(member_);
  call.request.set_incarnation(member_);
  raft::ToWire(cluster_.member(member_).files().lineage, *call.request.mutable_lineage());
  const auto round = std::make_shared<Round>();
  round->responses.assign(call.urls.size(), absl::DeadlineExceededError("no response"));
  round->missing = call.urls.size();
  for (std::size_t i = 0; i < call.urls.size(); ++i) {
    const std::uint64_t peer = std::stoull(call.urls[i].substr(std::string_view("http://m").size()));
    Deliver(peer, call.request, [this, round, i](kv::repair::Response response) {
      if (round->missing == 0) return;
      round->responses[i] = std::move(response);
      if (--round->missing == 0) Step(round->responses);
    });
  }
  cluster_.clock().After(kSecond, [this, round] {
    if (std::exchange(round->missing, 0) > 0) Step(round->responses);
  });
}

void Repairer::Deliver(std::uint64_t peer, const kv::v1::RepairRequest& request,
                       const std::function<void(kv::repair::Response)>& done) {
  const auto transmit = [this](std::uint64_t from, std::uint64_t to, SimClock::Event arrive) {
    if (!cluster_.net().Connected(raft::NodeId{from}, raft::NodeId{to})) return;
    cluster_.clock().After(cluster_.rng().Between(100, 2 * kMillisecond), std::move(arrive));
  };
  transmit(request.member(), peer, [=, this] {
    if (!cluster_.member(peer).up()) return done(absl::UnavailableError("connection refused"));
    cluster_.process(peer).repair_service().Serve(request, [=, this](kv::repair::Response response) {
      if (tamper_) tamper_(peer, request, response);
      transmit(peer, request.member(), [done, response = std::move(response)] { done(response); });
    });
  });
}

}  // namespace cairn::sim

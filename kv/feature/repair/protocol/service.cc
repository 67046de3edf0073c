#include "kv/feature/repair/protocol/service.h"

#include <fmt/format.h>

#include <utility>

#include "cairn/command.pb.h"
#include "kv/model/command.h"
#include "kv/store/schema/schema.h"
#include "raft/base/checksum.h"
#include "raft/base/status.h"
#include "raft/log/format.h"
#include "raft/transport/wire_convert.h"

namespace cairn::kv::repair {

Response OpenSnapshots::Serve(const v1::RepairRequest& request, raft::StateMachine& machine) {
  v1::RepairResponse response;
  CAIRN_ASSIGN_OR_RETURN(*response.mutable_data(), request.has_chunk()
                                                       ? Read(request.member(), request.chunk())
                                                       : Open(request.member(), machine));
  response.mutable_header()->set_member_id(self_.value());
  response.set_data_checksum(Checksum(response.data()));
  return response;
}

absl::StatusOr<std::string> OpenSnapshots::Open(std::uint64_t member, raft::StateMachine& machine) {
  snapshots_.erase(member);
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<raft::SnapshotSource> source, machine.OpenSnapshot());
  snapshots_[member].source = std::move(source);
  return snapshots_[member].source->manifest();
}

absl::StatusOr<std::string> OpenSnapshots::Read(std::uint64_t member, const v1::RepairRequest::Chunk& chunk) {
  const auto open = snapshots_.find(member);
  if (open == snapshots_.end() || Checksum(open->second.source->manifest()) != chunk.manifest_checksum()) {
    return absl::AbortedError("the snapshot is no longer open");
  }
  open->second.used = true;
  std::string data;
  CAIRN_RETURN_IF_ERROR(open->second.source->Read(chunk.file(), chunk.offset(), chunk_bytes_, data));
  return data;
}

void OpenSnapshots::CloseIdle() {
  std::erase_if(snapshots_, [](const auto& open) { return !open.second.used; });
  for (auto& [member, snapshot] : snapshots_) snapshot.used = false;
}

void Service::Serve(const v1::RepairRequest& request, Done done) {
  if (request.cluster() != deps_.cluster.value())
    return done(absl::PermissionDeniedError("it belongs to another cluster"));
  if (deps_.corruption_state.is_corrupt()) return done(absl::UnavailableError("it is quarantined"));
  // The caller may hold the only copy of another history.
  if (deps_.lineage != nullptr && request.has_lineage()) {
    absl::Status same =
        deps_.lineage->Check(raft::NodeId{request.member()}, raft::FromWire(request.lineage()));
    if (!same.ok()) return done(std::move(same));
  }
  if (deps_.database.members()->WasRemoved(raft::NodeId{request.member()})) {
    v1::RepairResponse response = NewResponse();
    response.set_removed(true);
    return done(std::move(response));
  }
  if (absl::Status admitted = CheckCaller(request); !admitted.ok()) return done(std::move(admitted));
  switch (request.operation_case()) {
    case v1::RepairRequest::kFence:
      return Fence(request.member(), std::move(done));
    case v1::RepairRequest::kDigestAt:
      return Digest(raft::Index{request.digest_at()}, std::move(done));
    case v1::RepairRequest::kEntriesFrom:
      return Entries(raft::Index{request.entries_from()}, std::move(done));
    case v1::RepairRequest::kSnapshot:
    case v1::RepairRequest::kChunk:
      return done(snapshots_.Serve(request, deps_.database.state_machine()));
    case v1::RepairRequest::kConversion:
      return done(DescribeState());
    case v1::RepairRequest::kComparison:
      return done(absl::UnavailableError("it is not converting etcd's files"));
    case v1::RepairRequest::OPERATION_NOT_SET:
      return done(absl::UnimplementedError("unknown repair operation"));
  }
}

absl::Status Service::CheckCaller(const v1::RepairRequest& request) const {
  const std::shared_ptr<const Members> members = deps_.database.members();
  const MemberInfo* const caller = members->Find(raft::NodeId{request.member()});
  if (caller != nullptr) {
    const auto known = caller->incarnation ? caller->incarnation : deps_.seen_incarnation(caller->id);
    // As for a Raft stream: a member that has never connected has no known incarnation.
    if (!known || known == raft::Incarnation{request.incarnation()}) return absl::OkStatus();
  }
  return absl::PermissionDeniedError(
      fmt::format("it knows no member {:x} with this incarnation", request.member()));
}

v1::RepairResponse Service::NewResponse() const {
  v1::RepairResponse response;
  response.mutable_header()->set_member_id(deps_.self.value());
  return response;
}

v1::RepairResponse Service::DescribeState() const {
  v1::RepairResponse response = NewResponse();
  const StateDigest digest = deps_.database.digest();
  response.set_index(digest.index.value());
  response.set_digest(digest.value);
  response.set_members(schema::EncodeMembers(*deps_.database.members()));
  return response;
}

// The entry also raises the member's CORRUPT alarm, which it clears when it runs again.
void Service::Fence(std::uint64_t member, Done done) {
  v1::ReportFitness report;
  report.set_member_id(member);
  report.set_lost(true);
  deps_.group.Propose(EncodeCommand(CommandKind::kReportCorruptionState, report.SerializeAsString()),
                      [this, done = std::move(done)](
                          const absl::StatusOr<std::unique_ptr<raft::ApplyResult>>& result) mutable {
                        if (!result.ok()) return done(result.status());
                        done(DescribeState());  // On the applier: digest and members share one index.
                      });
}

void Service::Digest(raft::Index index, Done done) {
  auto respond = [this, index, done = std::move(done)](const absl::Status& barrier) mutable {
    if (!barrier.ok()) return done(barrier);
    const std::optional<std::uint64_t> digest = deps_.database.DigestAt(index);
    if (!digest) return done(absl::OutOfRangeError(fmt::format("it has no digest after entry {}", index)));
    v1::RepairResponse response = NewResponse();
    response.set_digest(*digest);
    response.set_unconfirmed_copy(deps_.database.is_unconfirmed_copy());
    done(std::move(response));
  };
  if (deps_.database.digest().index >= index) return respond(absl::OkStatus());
  deps_.group.ReadBarrier(std::move(respond));
}

void Service::Entries(raft::Index from, Done done) {
  deps_.read_committed(from, deps_.chunk_bytes,
                       [this, done = std::move(done)](const std::vector<raft::Entry>& entries) mutable {
                         v1::RepairResponse response = NewResponse();
                         for (const raft::Entry& entry : entries) {
                           v1::RepairResponse::Entry& encoded = *response.add_entries();
                           encoded.mutable_header()->resize(raft::kEntryHeaderBytes);
                           raft::EncodeEntryHeader(entry, encoded.mutable_header()->data());
                           encoded.set_payload(std::string(entry.payload.bytes()));
                         }
                         done(std::move(response));
                       });
}

}  // namespace cairn::kv::repair

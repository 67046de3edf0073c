#include "kv/integrity/repair/entry_fetch.h"

#include <fmt/format.h>

#include "raft/base/status.h"
#include "raft/log/format.h"

namespace cairn::kv::repair {
namespace {

absl::StatusOr<raft::Entry> DecodeFetchedEntry(const v1::RepairResponse::Entry& encoded,
                                               raft::Index expected) {
  CAIRN_ASSIGN_OR_RETURN(raft::RecordHeader header, raft::DecodeRecordHeader(encoded.header()));
  header.entry.payload = Payload::FromString(encoded.payload());
  if (header.entry.id.index != expected || header.entry.payload.checksum() != header.payload_checksum) {
    return absl::DataLossError(fmt::format("entry {} was damaged in transit", expected));
  }
  return std::move(header.entry);
}

}  // namespace

absl::StatusOr<RepairCall> EntryFetch::Step(std::span<const Response> responses) {
  for (const Response& response : responses) {
    CAIRN_RETURN_IF_ERROR(response.status());
    CAIRN_RETURN_IF_ERROR(Apply(*response));
  }
  const StateDigest own = database_->digest();
  if (own.index < source_.fence.index) {
    RepairCall call{.urls = {source_.url}};
    call.request.set_entries_from(Next(own.index).value());
    return call;
  }
  if (own != source_.fence) {
    return absl::DataLossError("the store differs from that of the majority");
  }
  reached_ = database_->state_machine().recovered().last;
  CAIRN_RETURN_IF_ERROR(database_->Close());
  return RepairCall();
}

absl::Status EntryFetch::Apply(const v1::RepairResponse& response) {
  raft::Index next = Next(database_->digest().index);
  if (response.entries().empty())
    return absl::OutOfRangeError(fmt::format("the source has compacted entry {}", next));
  std::vector<raft::ApplyItem> items;
  for (const auto& encoded : response.entries()) {
    if (next > source_.fence.index) break;
    CAIRN_ASSIGN_OR_RETURN(items.emplace_back().entry, DecodeFetchedEntry(encoded, next));
    next = Next(next);
  }
  return database_->state_machine().Apply(items);
}

}  // namespace cairn::kv::repair

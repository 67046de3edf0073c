#include "kv/store/range/range_response.h"

#include <optional>
#include <string>
#include <utility>

#include "etcd/rpc.pb.h"
#include "raft/base/probe.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

using etcdserverpb::RangeRequest;

bool HasFilter(const RangeRequest& request) {
  return request.min_mod_revision() != 0 || request.max_mod_revision() != 0 ||
         request.min_create_revision() != 0 || request.max_create_revision() != 0;
}

}  // namespace

bool PassesFilters(const RangeRequest& request, const VersionInfo& info) {
  const auto within = [](Revision revision, std::int64_t min, std::int64_t max) {
    return (min == 0 || revision.value() >= min) && (max == 0 || revision.value() <= max);
  };
  return within(info.id.main, request.min_mod_revision(), request.max_mod_revision()) &&
         within(info.create, request.min_create_revision(), request.max_create_revision());
}

bool IsInKeyOrder(const RangeRequest& request) {
  return request.sort_target() == RangeRequest::KEY && request.sort_order() != RangeRequest::DESCEND;
}

bool SortsAll(const RangeRequest& request) {
  return request.sort_order() != RangeRequest::NONE || HasFilter(request) || LimitOf(request) == 0;
}

std::uint64_t LimitOf(const RangeRequest& request) {
  return request.limit() > 0 ? static_cast<std::uint64_t>(request.limit()) : 0;
}

absl::StatusOr<KeyValueView> KeyValueOf(const FoundRecord& record, RevisionId id) {
  if (const std::optional<KeyValueView> kv = DecodeKeyValue(record.bytes())) return *kv;
  return schema::MalformedRecord(id);
}

absl::StatusOr<SortKey> SortKeyOf(const View& view, const RangeRequest& request, const VersionInfo& info,
                                  std::uint64_t position) {
  SortKey key{.position = position, .id = info.id};
  switch (request.sort_target()) {
    case RangeRequest::VERSION:
      key.number = info.version;
      break;
    case RangeRequest::CREATE:
      key.number = info.create.value();
      break;
    case RangeRequest::MOD:
      key.number = info.id.main.value();
      break;
    case RangeRequest::VALUE: {
      CAIRN_ASSIGN_OR_RETURN(const FoundRecord record, view.RecordOf(info));
      CAIRN_ASSIGN_OR_RETURN(const KeyValueView kv, KeyValueOf(record, info.id));
      key.value.assign(kv.value);
      break;
    }
    default:
      key.number = static_cast<std::int64_t>(position);
  }
  return key;
}

SortedRuns::Options SortOptionsOf(const Generation& generation, const RangeRequest& request,
                                  std::size_t bytes) {
  const bool descending = request.sort_order() == RangeRequest::DESCEND;
  return {
      .direction = descending ? SortDirection::kDescending : SortDirection::kAscending,
      .limit = LimitOf(request),
      .bytes = bytes,
      .open_file = [path = generation.store().scratch, reserve = generation.options().scratch_reserve_bytes] {
        CAIRN_PROBE("range_cursor_sorts_on_disk");
        return ScratchFile::Open(path, reserve);
      }};
}

void AppendRecord(MessageWriter& out, FoundRecord record, const View& view) {
  if (record.bytes().size() < out.pin_bytes()) {
    out.Message(kRangeKvs, record.bytes());
  } else {
    out.Message(kRangeKvs, std::move(record).Share(view.generation()));
  }
}

void AppendKeyValue(MessageWriter& out, const KeyValueView& kv) {
  std::string encoded;
  AppendKeyValue(encoded, kv);
  out.Message(kRangeKvs, encoded);
}

KeyValueView WithoutValue(std::string_view key, const VersionInfo& info) {
  return {.key = key,
          .value = {},
          .create = info.create,
          .mod = info.id.main,
          .version = info.version,
          .lease = info.lease};
}

}  // namespace cairn::kv

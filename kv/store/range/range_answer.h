#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <string_view>

#include "kv/model/key_value.h"
#include "kv/model/message_writer.h"
#include "kv/store/index/key_table.h"
#include "kv/store/range/sorted_runs.h"
#include "kv/store/view.h"
#include "proto/etcd/rpc_fwd.h"

// What a Range is made of, whether it is answered at once or in pieces.
namespace cairn::kv {

// Numbers of RangeResponse's fields.
enum RangeField : std::uint32_t { kRangeKvs = 2, kRangeMore = 3, kRangeCount = 4 };

// Whether the key is to be in the answer, as far as the request's bounds on its revisions say.
bool Passes(const etcdserverpb::RangeRequest& request, const VersionInfo& info);

// Whether the answer is simply in the order of keys.
bool IsInKeyOrder(const etcdserverpb::RangeRequest& request);

// Whether all keys are sorted. Without an order, etcd sorts only what the limit let through in key order, and
// one more.
bool SortsAll(const etcdserverpb::RangeRequest& request);

// 0: none.
std::uint64_t LimitOf(const etcdserverpb::RangeRequest& request);

// The record `id` as a key and value; data loss if it is none.
absl::StatusOr<KeyValueView> KeyValueOf(const FoundRecord& record, RevisionId id);

// What the request sorts a key by. `place` is the key's position in the range.
absl::StatusOr<SortKey> SortKeyOf(const View& view, const etcdserverpb::RangeRequest& request,
                                  const VersionInfo& info, std::uint64_t place);
// Sorts as the request asks, in `bytes` of memory and a temporary file beside the store.
SortedRuns::Options SortOptionsOf(const Generation& generation, const etcdserverpb::RangeRequest& request,
                                  std::size_t bytes);

// Copied if it is small, else referenced. `record` is from `view`.
void AppendRecord(MessageWriter& out, FoundRecord record, const View& view);
void AppendKeyValue(MessageWriter& out, const KeyValueView& kv);

// What a key alone is answered with.
KeyValueView WithoutValue(std::string_view key, const VersionInfo& info);

}  // namespace cairn::kv

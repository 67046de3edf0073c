#include "kv/api/access/audited_keys.h"

#include <algorithm>
#include <utility>

#include "etcd/rpc.pb.h"
#include "kv/model/wire.h"

namespace cairn::kv::api {

namespace {

constexpr int kMaxLeaseSeeks = 256;  // They run on a poller.

std::string AuditedRangeEnd(const KeyRange& range) {
  return range.unbounded ? std::string(1, '\0') : range.end;
}

}  // namespace

void KeyFinder::AddRange(std::string_view operation, const std::string& key, const std::string& range_end,
                         std::int64_t revision) {
  const auto touches = [&](const KeyRange& audited) {
    return range_end.empty() ? audited.Contains(key)
                             : audited.Overlaps(KeyRange::FromRequest(key, range_end));
  };
  if (std::ranges::any_of(ranges_, touches)) found_.push_back({operation, key, range_end, revision, branch_});
}

void KeyFinder::AddPrefix(std::string_view operation, const std::string& prefix) {
  const KeyRange range = KeyRange::FromPrefix(prefix);
  AddRange(operation, range.begin, AuditedRangeEnd(range));
}

void KeyFinder::AddLease(std::string_view operation, std::int64_t lease) {
  for (const KeyRange& audited : ranges_) {
    std::string from = audited.begin;
    for (int seeks = 0; audited.Contains(from); ++seeks) {
      const auto next = seek_(LeaseId{lease}, from);
      if (next.ok() && !next->has_value()) break;
      if (!next.ok() || seeks == kMaxLeaseSeeks) {
        AddRange(operation, from, AuditedRangeEnd(audited));
        break;
      }
      if (std::exchange(from, **next) != **next) continue;
      AddRange(operation, from);
      from.push_back('\0');
    }
  }
}

void KeyFinder::Add(const etcdserverpb::RangeRequest& r) {
  AddRange("read", r.key(), r.range_end(), r.revision());
}

void KeyFinder::Add(const etcdserverpb::PutRequest& r) {
  if (r.prev_kv()) AddRange("read", r.key());
  AddRange("put", r.key());
}

void KeyFinder::Add(const etcdserverpb::DeleteRangeRequest& r) {
  if (r.prev_kv()) AddRange("read", r.key(), r.range_end());
  AddRange("delete", r.key(), r.range_end());
}

void KeyFinder::Add(
    const etcdserverpb::TxnRequest& r) {  // NOLINT(misc-no-recursion): protobuf's parser bounds the depth.
  for (const etcdserverpb::Compare& compare : r.compare())
    AddRange("compare", compare.key(), compare.range_end());
  const std::optional<bool> outer = branch_;
  for (const bool succeeded : {true, false}) {
    branch_ = outer.value_or(succeeded);
    for (const etcdserverpb::RequestOp& op : succeeded ? r.success() : r.failure()) {
      if (op.has_request_range()) Add(op.request_range());
      if (op.has_request_put()) Add(op.request_put());
      if (op.has_request_delete_range()) Add(op.request_delete_range());
      if (op.has_request_txn()) Add(op.request_txn());
    }
  }
  branch_ = outer;
}

AuditedKeys::AuditedKeys(const std::vector<std::string>& prefixes, SeekLeasedKey seek)
    : seek_(std::move(seek)) {
  for (const std::string& prefix : prefixes) {
    // The prefixes are sorted, so one that covers this one comes just before it.
    if (ranges_.empty() || !ranges_.back().Contains(prefix)) ranges_.push_back(KeyRange::FromPrefix(prefix));
  }
}

bool AuditedKeys::ReadsLease(const Method& method) const {
  return !empty() && method.service == services::kLease && method.keys;
}

KeyAccesses AuditedKeys::Find(const Method& method, std::string_view request) const {
  if (empty() || !method.keys) return {};
  KeyFinder finder(ranges_, seek_);
  method.keys(request, finder);
  return finder.Take();
}

bool TxnSucceeded(const EncodedMessage& body) {
  for (wire::FieldReader fields(body.empty() ? std::string_view() : body.front().view); fields.Next();) {
    if (fields.field() == etcdserverpb::TxnResponse::kSucceededFieldNumber) return fields.varint() != 0;
  }
  return false;
}

}  // namespace cairn::kv::api

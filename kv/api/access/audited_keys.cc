#include "kv/api/access/audited_keys.h"

#include <algorithm>
#include <array>
#include <utility>

#include "cairn/history.pb.h"
#include "cairn/usage.pb.h"
#include "etcd/rpc.pb.h"
#include "etcd/v3election.pb.h"
#include "etcd/v3lock.pb.h"
#include "kv/model/wire.h"

namespace cairn::kv::api {
namespace audited_keys {
namespace {

namespace pb = etcdserverpb;
namespace election = v3electionpb;

constexpr int kMaxLeaseSeeks = 256;  // They run on a poller.

std::string RangeEndOf(const KeyRange& range) { return range.unbounded ? std::string(1, '\0') : range.end; }

// Has one Add() for each request that names keys.
struct Finder {
  void AddRange(std::string_view operation, const std::string& key, const std::string& range_end = {},
                std::int64_t revision = 0) {
    const auto touches = [&](const KeyRange& audited) {
      return range_end.empty() ? audited.Contains(key)
                               : audited.Overlaps(KeyRange::FromRequest(key, range_end));
    };
    if (std::ranges::any_of(ranges, touches)) found.push_back({operation, key, range_end, revision, branch});
  }
  void AddPrefix(std::string_view operation, const std::string& prefix) {
    const KeyRange range = KeyRange::FromPrefix(prefix);
    AddRange(operation, range.begin, RangeEndOf(range));
  }
  // Keys that are too many to list, or cannot be read, become one range.
  void AddLease(std::string_view operation, std::int64_t lease) {
    for (const KeyRange& audited : ranges) {
      std::string from = audited.begin;
      for (int seeks = 0; audited.Contains(from); ++seeks) {
        const auto next = seek(LeaseId{lease}, from);
        if (next.ok() && !next->has_value()) break;
        if (!next.ok() || seeks == kMaxLeaseSeeks) {
          AddRange(operation, from, RangeEndOf(audited));
          break;
        }
        if (std::exchange(from, **next) != **next) continue;
        AddRange(operation, from);
        from.push_back('\0');
      }
    }
  }

  void Add(const pb::RangeRequest& r) { AddRange("read", r.key(), r.range_end(), r.revision()); }
  void Add(const pb::PutRequest& r) {
    if (r.prev_kv()) AddRange("read", r.key());
    AddRange("put", r.key());
  }
  void Add(const pb::DeleteRangeRequest& r) {
    if (r.prev_kv()) AddRange("read", r.key(), r.range_end());
    AddRange("delete", r.key(), r.range_end());
  }
  void Add(const pb::TxnRequest& r) {  // NOLINT(misc-no-recursion): protobuf's parser bounds the depth.
    for (const pb::Compare& compare : r.compare()) AddRange("compare", compare.key(), compare.range_end());
    const std::optional<bool> outer = branch;
    for (const bool succeeded : {true, false}) {
      branch = outer.value_or(succeeded);
      for (const pb::RequestOp& op : succeeded ? r.success() : r.failure()) {
        if (op.has_request_range()) Add(op.request_range());
        if (op.has_request_put()) Add(op.request_put());
        if (op.has_request_delete_range()) Add(op.request_delete_range());
        if (op.has_request_txn()) Add(op.request_txn());
      }
    }
    branch = outer;
  }
  void Add(const pb::WatchRequest& r) {
    if (!r.has_create_request()) return;
    const pb::WatchCreateRequest& watch = r.create_request();
    // The hub takes an empty key for the lowest one.
    AddRange("watch", watch.key().empty() ? std::string(1, '\0') : watch.key(), watch.range_end(),
             watch.start_revision());
  }
  void Add(const pb::LeaseRevokeRequest& r) { AddLease("delete", r.id()); }
  void Add(const pb::LeaseTimeToLiveRequest& r) {
    if (r.keys()) AddLease("list", r.id());
  }
  void Add(const pb::SnapshotRequest& /*r*/) { AddPrefix("read", ""); }
  void Add(const v3lockpb::LockRequest& r) { AddPrefix("lock", r.name() + "/"); }
  void Add(const v3lockpb::UnlockRequest& r) { AddRange("delete", r.key()); }
  void Add(const election::CampaignRequest& r) { AddPrefix("campaign", r.name() + "/"); }
  void Add(const election::ProclaimRequest& r) { AddRange("put", r.leader().key()); }
  void Add(const election::LeaderRequest& r) { AddPrefix("read", r.name() + "/"); }
  void Add(const election::ResignRequest& r) { AddRange("delete", r.leader().key()); }
  void Add(const cairn::v1::ChangesRequest& r) {
    AddRange("history", r.key(), r.range_end(), r.first_revision());
  }
  void Add(const cairn::v1::PrefixSizesRequest& r) { AddPrefix("list", r.prefix()); }

  const std::vector<KeyRange>& ranges;
  const SeekLeasedKey& seek;
  std::optional<bool> branch = {};
  KeyAccesses found = {};
};

// The handler's own parser is used, so that no encoding names one key here and another there.
template <class Request>
void Parse(std::string_view bytes, Finder& finder) {
  Request request;
  if (request.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) finder.Add(request);
}

using Parser = void (*)(std::string_view bytes, Finder& finder);

std::array<Parser, kMethods> IndexParsers() {
  std::array<Parser, kMethods> of{};
  of[MethodNamed(services::kKv, "Range")] = &Parse<pb::RangeRequest>;
  of[MethodNamed(services::kKv, "RangeStream")] = &Parse<pb::RangeRequest>;
  of[MethodNamed(services::kKv, "Put")] = &Parse<pb::PutRequest>;
  of[MethodNamed(services::kKv, "DeleteRange")] = &Parse<pb::DeleteRangeRequest>;
  of[MethodNamed(services::kKv, "Txn")] = &Parse<pb::TxnRequest>;
  of[MethodNamed("etcdserverpb.Watch", "Watch")] = &Parse<pb::WatchRequest>;
  of[MethodNamed(services::kLease, "LeaseRevoke")] = &Parse<pb::LeaseRevokeRequest>;
  of[MethodNamed(services::kLease, "LeaseTimeToLive")] = &Parse<pb::LeaseTimeToLiveRequest>;
  of[MethodNamed(services::kMaintenance, "Snapshot")] = &Parse<pb::SnapshotRequest>;
  of[MethodNamed(services::kLock, "Lock")] = &Parse<v3lockpb::LockRequest>;
  of[MethodNamed(services::kLock, "Unlock")] = &Parse<v3lockpb::UnlockRequest>;
  of[MethodNamed(services::kElection, "Campaign")] = &Parse<election::CampaignRequest>;
  of[MethodNamed(services::kElection, "Proclaim")] = &Parse<election::ProclaimRequest>;
  of[MethodNamed(services::kElection, "Leader")] = &Parse<election::LeaderRequest>;
  of[MethodNamed(services::kElection, "Observe")] = &Parse<election::LeaderRequest>;
  of[MethodNamed(services::kElection, "Resign")] = &Parse<election::ResignRequest>;
  of[MethodNamed(services::kHistory, "Changes")] = &Parse<cairn::v1::ChangesRequest>;
  of[MethodNamed(services::kSpace, "PrefixSizes")] = &Parse<cairn::v1::PrefixSizesRequest>;
  return of;
}

Parser ParserOf(MethodIndex method) {
  static const std::array<Parser, kMethods> parsers = IndexParsers();
  return parsers[method];
}

}  // namespace
}  // namespace audited_keys

AuditedKeys::AuditedKeys(const std::vector<std::string>& prefixes, SeekLeasedKey seek)
    : seek_(std::move(seek)) {
  for (const std::string& prefix : prefixes) {
    // The prefixes are sorted, so one that covers this one comes just before it.
    if (ranges_.empty() || !ranges_.back().Contains(prefix)) ranges_.push_back(KeyRange::FromPrefix(prefix));
  }
}

bool AuditedKeys::ReadsLease(MethodIndex method) const {
  return !empty() && Methods()[method].service == services::kLease && NamesKeys(method);
}

KeyAccesses AuditedKeys::Find(MethodIndex method, std::string_view request) const {
  if (empty() || !NamesKeys(method)) return {};
  audited_keys::Finder finder{.ranges = ranges_, .seek = seek_};
  audited_keys::ParserOf(method)(request, finder);
  return std::move(finder.found);
}

bool TxnSucceeded(const EncodedMessage& body) {
  for (wire::FieldReader fields(body.empty() ? std::string_view() : body.front().view); fields.Next();) {
    if (fields.field() == etcdserverpb::TxnResponse::kSucceededFieldNumber) return fields.varint() != 0;
  }
  return false;
}

bool NamesKeys(MethodIndex method) { return audited_keys::ParserOf(method) != nullptr; }

}  // namespace cairn::kv::api

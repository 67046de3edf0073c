#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "kv/client/proto.h"

namespace cairn::kv::client::testing {

// The keys and history of a FakeCluster. Supports puts, deletes, ranges sorted by key or create revision, and
// comparisons of revisions; ignores everything else. Not thread-safe.
class FakeStore {
 public:
  std::int64_t revision() const { return static_cast<std::int64_t>(history_.size()) + 1; }

  // REQUIRES: 2 <= revision <= revision().
  const std::vector<mvccpb::Event>& EventsOf(std::int64_t revision) const {
    return history_[static_cast<std::size_t>(revision - 2)];
  }

  // One revision with several keys.
  std::int64_t Put(const std::vector<std::string>& names, const std::string& value, std::int64_t lease = 0) {
    std::vector<mvccpb::Event> events;
    for (const std::string& name : names) events.push_back(PutOne(name, value, lease));
    history_.push_back(std::move(events));
    return revision();
  }

  // One revision with the keys that were there, if any.
  std::int64_t Delete(const std::vector<std::string>& names) {
    std::vector<mvccpb::Event> events;
    for (const std::string& name : names) DeleteOne(name, events);
    if (!events.empty()) history_.push_back(std::move(events));
    return revision();
  }

  std::vector<std::string> KeysOf(std::int64_t lease) const {
    std::vector<std::string> names;
    for (const auto& [name, kv] : keys_) {
      if (kv.lease() == lease) names.push_back(name);
    }
    return names;
  }

  void Range(const pb::RangeRequest& request, pb::RangeResponse& response) const {
    std::vector<mvccpb::KeyValue> found;
    for (const auto& [name, kv] : keys_) {
      if (!IsIn(name, request.key(), request.range_end())) continue;
      if (request.max_create_revision() > 0 && kv.create_revision() > request.max_create_revision()) continue;
      found.push_back(kv);
    }
    if (request.sort_target() == pb::RangeRequest::CREATE) {
      const bool descend = request.sort_order() == pb::RangeRequest::DESCEND;
      std::sort(found.begin(), found.end(), [&](const mvccpb::KeyValue& a, const mvccpb::KeyValue& b) {
        return descend ? a.create_revision() > b.create_revision()
                       : a.create_revision() < b.create_revision();
      });
    }
    response.set_count(static_cast<std::int64_t>(found.size()));
    const auto limit = static_cast<std::size_t>(request.limit());
    response.set_more(limit > 0 && found.size() > limit);
    if (response.more()) found.resize(limit);
    for (const mvccpb::KeyValue& kv : found) *response.add_kvs() = kv;
  }

  void Txn(const pb::TxnRequest& request, pb::TxnResponse& response) {
    std::vector<mvccpb::Event> events;
    Run(request, response, events);
    if (!events.empty()) history_.push_back(std::move(events));
  }

  static bool IsIn(std::string_view name, std::string_view key, std::string_view range_end) {
    if (range_end.empty()) return name == key;
    const bool open = range_end == std::string_view("\0", 1);
    return name >= key && (open || name < range_end);
  }

 private:
  void Run(const pb::TxnRequest& request, pb::TxnResponse& response, std::vector<mvccpb::Event>& events) {
    const bool succeeded = std::all_of(request.compare().begin(), request.compare().end(),
                                       [&](const pb::Compare& compare) { return Holds(compare); });
    response.set_succeeded(succeeded);
    for (const pb::RequestOp& op : succeeded ? request.success() : request.failure()) {
      pb::ResponseOp& result = *response.add_responses();
      if (op.has_request_range()) Range(op.request_range(), *result.mutable_response_range());
      if (op.has_request_txn()) Run(op.request_txn(), *result.mutable_response_txn(), events);
      if (op.has_request_put()) {
        const pb::PutRequest& put = op.request_put();
        events.push_back(PutOne(put.key(), put.value(), put.lease()));
        result.mutable_response_put();
      }
      if (op.has_request_delete_range()) {
        result.mutable_response_delete_range()->set_deleted(
            DeleteOne(op.request_delete_range().key(), events) ? 1 : 0);
      }
    }
  }

  // At the revision that is being made.
  mvccpb::Event PutOne(const std::string& name, const std::string& value, std::int64_t lease) {
    mvccpb::KeyValue& kv = keys_[name];
    kv.set_key(name);
    kv.set_value(value);
    kv.set_lease(lease);
    kv.set_mod_revision(revision() + 1);
    if (kv.version() == 0) kv.set_create_revision(revision() + 1);
    kv.set_version(kv.version() + 1);
    mvccpb::Event event;
    *event.mutable_kv() = kv;
    return event;
  }

  bool DeleteOne(const std::string& name, std::vector<mvccpb::Event>& events) {
    if (keys_.erase(name) == 0) return false;
    mvccpb::Event event;
    event.set_type(mvccpb::Event::DELETE);
    event.mutable_kv()->set_key(name);
    event.mutable_kv()->set_mod_revision(revision() + 1);
    events.push_back(std::move(event));
    return true;
  }

  // Compares only the create or mod revision, which is 0 for a missing key.
  bool Holds(const pb::Compare& compare) const {
    const auto found = keys_.find(compare.key());
    const mvccpb::KeyValue& kv = found == keys_.end() ? mvccpb::KeyValue::default_instance() : found->second;
    if (compare.target() == pb::Compare::MOD) return kv.mod_revision() == compare.mod_revision();
    return kv.create_revision() == compare.create_revision();
  }

  std::vector<std::vector<mvccpb::Event>> history_;  // history_[i] holds revision i + 2.
  std::map<std::string, mvccpb::KeyValue> keys_;
};

}  // namespace cairn::kv::client::testing

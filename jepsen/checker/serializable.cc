#include "jepsen/checker/serializable.h"

#include <absl/container/flat_hash_map.h>
#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <string_view>
#include <utility>

namespace cairn::jepsen {
namespace {

class SerializableChecker {
 public:
  Analysis Check(const SerializableHistory& history) {
    for (const Put& put : history.puts) {
      if (put.call.outcome != CallOutcome::kFail) by_value_[put.value] = &put;
      if (put.call.ok()) Place(put, put.call.revision, put.call);
    }
    for (const Read& read : history.reads) PlacePutsOf(read);
    for (const Read& read : history.reads) {
      CheckState(read);
      if (!read.may_lack) CheckCurrent(read, history.puts);
    }
    return std::move(analysis_);
  }

 private:
  using Put = SerializableHistory::Put;
  using Read = SerializableHistory::Read;
  using KeyValue = SerializableHistory::KeyValue;

  // Notes that the response to `evidence` shows `put` at `revision`.
  void Place(const Put& put, std::int64_t revision, const Call& evidence) {
    const std::int64_t known = revision_of_.try_emplace(&put, revision).first->second;
    const Put& other = *by_revision_.try_emplace(known, &put).first->second;
    versions_[put.key].emplace(known, &put);
    if (known == revision && &other == &put) return;
    analysis_.Add({.rule = "wrong revision",
                   .reason = fmt::format("the put of {} has revision {}, and the put of {} has revision {}",
                                         other.value, known, put.value, revision),
                   .operations = {other.call.operation, evidence.operation}});
  }

  void PlacePutsOf(const Read& read) {
    for (const KeyValue& kv : read.kvs) {
      const auto put = by_value_.find(kv.value);
      if (put != by_value_.end() && put->second->key == kv.key && put->second->call.start <= read.call.end) {
        Place(*put->second, kv.mod_revision, read.call);
        continue;
      }
      analysis_.Add({.rule = "unwritten value",
                     .reason = fmt::format("{} was read as {}, which no put had written", kv.key, kv.value),
                     .operations = {read.call.operation}});
    }
  }

  void CheckState(const Read& read) {
    for (const auto& [key, versions] : versions_) {
      const auto later = versions.upper_bound(read.call.revision);
      const Put* const expected = later == versions.begin() ? nullptr : std::prev(later)->second;
      const auto found = std::ranges::find(read.kvs, key, &KeyValue::key);
      const bool absent = found == read.kvs.end();
      if (expected == nullptr ? absent : !absent && found->value == expected->value) continue;
      Anomaly anomaly{.rule = "not a state",
                      .reason = fmt::format(
                          "at revision {}, {} was {}, but was read as {}", read.call.revision, key,
                          expected == nullptr ? "absent" : expected->value, absent ? "absent" : found->value),
                      .operations = {read.call.operation}};
      if (expected != nullptr) anomaly.operations.push_back(expected->call.operation);
      analysis_.Add(std::move(anomaly));
    }
  }

  // Snapshots are few, so each scans the puts.
  void CheckCurrent(const Read& read, const std::vector<Put>& puts) {
    const auto missed = std::ranges::find_if(puts, [&](const Put& put) {
      return put.call.latest() < read.call.start && put.call.revision > read.call.revision;
    });
    if (missed == puts.end()) return;
    analysis_.Add(
        {.rule = "stale snapshot",
         .reason = fmt::format("it has revision {} and no warning, but revision {} had been acknowledged",
                               read.call.revision, missed->call.revision),
         .operations = {missed->call.operation, read.call.operation}});
  }

  absl::flat_hash_map<std::string_view, const Put*> by_value_;
  // These three have the puts that are known to have taken effect.
  absl::flat_hash_map<const Put*, std::int64_t> revision_of_;
  absl::flat_hash_map<std::int64_t, const Put*> by_revision_;
  std::map<std::string, std::map<std::int64_t, const Put*>> versions_;  // By key and revision.
  Analysis analysis_;
};

}  // namespace

Analysis CheckSerializableReads(const SerializableHistory& history) {
  return SerializableChecker().Check(history);
}

}  // namespace cairn::jepsen

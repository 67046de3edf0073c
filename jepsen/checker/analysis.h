#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <limits>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "jepsen/history/operation.h"

namespace cairn::jepsen {

// One violation of a rule.
struct Anomaly {
  std::string rule;         // For example "lost element".
  std::string reason = {};  // A human-readable explanation, with the keys, values and times involved.
  std::vector<std::size_t> operations = {};  // History indexes of the witness.
};

// The anomalies that a checker found. A history without any is valid.
class Analysis {
 public:
  // Keeps the first few anomalies per rule and only counts the rest, which usually share a cause.
  void Add(Anomaly anomaly);
  // The same for a witness of typed records, each of which has a `call`.
  template <typename Record>
  void Add(std::string rule, std::string reason, std::initializer_list<const Record*> witness) {
    Anomaly anomaly{.rule = std::move(rule), .reason = std::move(reason)};
    for (const Record* record : witness) anomaly.operations.push_back(record->call.operation);
    Add(std::move(anomaly));
  }
  // The same for a witness of indexes into `history`. The reason gets each record, as `show` describes it.
  template <typename Record>
  void Add(Anomaly anomaly, std::span<const Record> history, std::initializer_list<std::uint32_t> witness,
           std::string (*show)(const Record&)) {
    for (const std::uint32_t i : witness) {
      anomaly.operations.push_back(history[i].call.operation);
      anomaly.reason += "; " + Describe(history[i].call) + " [" + show(history[i]) + "]";
    }
    Add(std::move(anomaly));
  }
  // Records a gap in the check's coverage.
  void Note(std::string note) { notes_.push_back(std::move(note)); }
  // Counts a violation that is a known bug of the server.
  void Tolerate(std::string_view words) { ++tolerated_[std::string(words)]; }

  bool valid() const { return anomalies_.empty(); }
  const std::vector<Anomaly>& anomalies() const { return anomalies_; }
  const std::vector<std::string>& notes() const { return notes_; }
  // Occurrences per known bug.
  const std::map<std::string, std::int64_t, std::less<>>& tolerated() const { return tolerated_; }
  // Anomalies per rule.
  const std::map<std::string, std::int64_t, std::less<>>& counts() const { return counts_; }

 private:
  static constexpr std::int64_t kMaxPerRule = 5;

  std::vector<Anomaly> anomalies_;
  std::vector<std::string> notes_;
  std::map<std::string, std::int64_t, std::less<>> counts_;
  std::map<std::string, std::int64_t, std::less<>> tolerated_;
};

constexpr std::int64_t kNever = std::numeric_limits<std::int64_t>::max();

// The invocation and completion of an operation, common to all workloads. Times are in nanoseconds.
struct Call {
  std::int64_t process = 0;
  std::int64_t start = 0;
  std::int64_t end = kNever;
  CallOutcome outcome = CallOutcome::kOk;
  std::int64_t revision = 0;  // From the response header; 0 if absent.
  std::size_t operation = 0;  // Index in the history.

  bool ok() const { return outcome == CallOutcome::kOk; }
  // The latest time at which the operation can have taken effect.
  std::int64_t latest() const { return ok() ? end : kNever; }
};

// "process 3 from 1.200 s to 1.203 s".
std::string Describe(const Call& call);
// "1.200 s".
std::string Seconds(std::int64_t nanoseconds);

// A known bug of a server. If a history's header names it, the checkers count its occurrences and mention
// them in the verdict instead of failing.
struct KnownBug {
  std::string_view name;
  std::string_view target;       // The affected server, as in `cairn-torture run --target`.
  std::string_view description;  // Shown in the verdict.
};

// A watch that resumes exactly at the compact revision misses the deletions of that revision, because
// compaction drops their tombstones.
inline constexpr KnownBug kCompactionHidesDeletions{
    .name = "compaction-hides-deletions",
    .target = "etcd",
    .description =
        "a watch missed a delete at the compact revision (etcd's "
        "issues 18089 and 19179)"};

// A requested progress notification carries the store's revision instead of the stream's.
inline constexpr KnownBug kProgressAheadOfEvents{
    .name = "progress-ahead-of-events",
    .target = "etcd",
    .description = "an event came after progress beyond it was reported (etcd's issue 15220)"};

// For the same reason, events can overtake a notification.
inline constexpr KnownBug kProgressBehindEvents{
    .name = "progress-behind-events",
    .target = "etcd",
    .description = "progress was reported below a delivered event"};

// Before 3.5, MemberList is always served from local state.
inline constexpr KnownBug kStaleMemberLists{
    .name = "stale-member-lists",
    .target = "etcd",
    .description = "stale member lists (not linearizable before etcd 3.5)"};

// Renewals exist only in the leader's memory. A paused leader resumes and revokes leases that its successor
// has renewed.
inline constexpr KnownBug kFaultsLoseRenewals{
    .name = "faults-lose-renewals",
    .target = "etcd",
    .description = "a lease ended around a fault as if it had not been renewed (etcd's issue 15247)"};

// Permissions are checked only when a watch is created.
inline constexpr KnownBug kWatchOutlivesPermission{
    .name = "watch-outlives-permission",
    .target = "etcd",
    .description = "a watch delivered an event written after its permission was revoked"};

// The names of the target's known bugs, for the history header.
std::vector<std::string> KnownBugsOf(std::string_view target);

bool IsKnown(const KnownBug& bug, const Header& header);

// Whether a history satisfies a model, like :valid? in Jepsen.
enum class Validity : std::uint8_t {
  kValid,
  kInvalid,
  kUndecided,  // Time or memory ran out.
};

// The result of one checker on a history.
struct HistoryVerdict {
  std::string check = {};  // The guarantee, such as "linearizable".
  Validity validity = Validity::kValid;
  std::string reason = {};  // Human-readable summary. For a valid history, any notes and tolerated bugs.
  std::int64_t judged = 0;  // The completed operations that it has seen. Set by CheckFile().

  // The witness: the smallest invalid subhistory found. Empty for a valid history.
  std::string explanation = {};  // May be empty.
  std::vector<Operation> operations = {};
  std::vector<std::size_t> blame = {};  // Indexes in `operations` of those that conflict.
};

// A sentence on what holds if the check of this name passes. Empty for another name than a checker's.
std::string_view GuaranteeOf(std::string_view check);

// The witness as in verdict.json (docs/formats/history.md); null if there is none.
nlohmann::ordered_json WitnessToJson(const HistoryVerdict& verdict);

}  // namespace cairn::jepsen

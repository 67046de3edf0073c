#include "kv/feature/etcd/compare/comparison.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "kv/client/server_error.h"
#include "kv/feature/etcd/compare/rows.h"
#include "kv/model/text.h"
#include "raft/base/assert.h"
#include "raft/base/checksum.h"
#include "raft/base/join_text.h"

namespace cairn::kv::etcd::compare {
namespace {

struct KeyPage {
  Rows rows;                  // By key. The checksum covers the value, revisions, version and lease.
  bool more = false;          // Invariant: `rows` is then not empty.
  std::int64_t in_range = 0;  // The keys in the requested range.
  std::size_t bytes = 0;
};

// Walks through all keys of several members in step. etcd visits every key of a range whatever the limit, so
// the range is narrowed to a prefix while it holds many pages.
class KeyPages {
 public:
  [[nodiscard]] bool done() const { return done_; }
  // Reads the current page. Thread-safe between calls of Advance().
  [[nodiscard]] absl::StatusOr<KeyPage> Read(const Connection& member, std::int64_t revision,
                                             const std::stop_token& stop) const;
  // Takes each member's current page, cuts them to the range that all cover, and moves past that range.
  void Advance(const std::vector<KeyPage*>& pages);

 private:
  [[nodiscard]] std::string RangeEnd() const;  // Empty: unbounded.

  std::string from_ = std::string(1, '\0');
  std::size_t prefix_bytes_ = 0;  // The range holds the keys that share so many bytes with `from_`.
  std::size_t limit_ = 16;
  bool done_ = false;
};

// etcd builds a page in memory, and the size of the next values is unknown.
constexpr std::size_t kMaxPageKeys = 500;
constexpr std::size_t kWantedPageBytes = 4 << 20;
constexpr std::int64_t kWantedRangeKeys = 10'000;

std::string KeyPages::RangeEnd() const {
  std::string end = from_.substr(0, prefix_bytes_);
  while (end.ends_with('\xff')) end.pop_back();
  if (!end.empty()) end.back() = static_cast<char>(end.back() + 1);
  return end;
}

absl::StatusOr<KeyPage> KeyPages::Read(const Connection& member, std::int64_t revision,
                                       const std::stop_token& stop) const {
  const std::string end = RangeEnd();
  pb::RangeRequest request;
  request.set_key(from_);
  request.set_range_end(end.empty() ? std::string(1, '\0') : end);
  request.set_revision(revision);
  request.set_limit(static_cast<std::int64_t>(limit_));
  CAIRN_ASSIGN_OR_RETURN(const auto response, member.Read(&pb::KV::Stub::Range, request, stop));
  KeyPage page{
      .rows = {}, .more = response.more(), .in_range = response.count(), .bytes = response.ByteSizeLong()};
  for (const mvccpb::KeyValue& kv : response.kvs()) page.rows[kv.key()] = Checksum(kv.SerializeAsString());
  if (page.more && (page.rows.empty() || page.rows.rbegin()->first < from_))
    return absl::DataLossError("it returns no key of the requested range, but reports more");
  return page;
}

void KeyPages::Advance(const std::vector<KeyPage*>& pages) {
  CAIRN_ASSERT(!pages.empty(), "no member was read");
  std::optional<std::string> last;
  limit_ = std::min(2 * limit_, kMaxPageKeys);
  for (const KeyPage* page : pages) {
    if (page->rows.empty()) continue;
    limit_ = std::min(limit_, 1 + kWantedPageBytes * page->rows.size() / page->bytes);
    if (const std::string& key = page->rows.rbegin()->first; page->more && (!last || key < *last)) last = key;
  }
  if (!last) {
    from_ = RangeEnd();
    done_ = from_.empty();
    if (!done_) prefix_bytes_ = from_.size() - 1;
    return;
  }
  CAIRN_ASSERT(*last >= from_, "the scan of keys goes backwards");
  for (KeyPage* page : pages) page->rows.erase(page->rows.upper_bound(*last), page->rows.end());
  from_ = *last + '\0';
  if (pages.front()->in_range > kWantedRangeKeys) ++prefix_bytes_;
}

constexpr std::size_t kMaxExamples = 8;
// Three readings rule out a single concurrent change. The others are for a row that changes back and forth.
constexpr int kReadings = 10;
constexpr int kMaxCompactionsPerPage = 100;

// A member while it is being compared.
struct MemberReading {
  EtcdMemberInfo* member;
  std::int64_t latest = 0;    // The member's revision at the last read.
  std::int64_t revision = 0;  // The revision at which keys are read; 0 until it is chosen.
  KeyPage page = {};          // What the member returned last.
  bool compacted = false;
  Rows first_reading = {};
  std::uint64_t fingerprint = 0;  // A sum over its rows that differ among the members.
  std::uint64_t lease_fingerprint = 0;
};

std::optional<std::uint64_t> RowOf(const Rows& rows, const std::string& name) {
  const auto row = rows.find(name);
  return row == rows.end() ? std::nullopt : std::optional(row->second);
}

std::string Against(const std::vector<Group>& groups) {
  std::vector<std::string> names(groups.size());
  std::ranges::transform(groups, names.begin(), NamesOf);
  return JoinText(names, " against ");
}

class MemberComparer {
 public:
  MemberComparer(EtcdMemberList& cluster, const Progress& progress) : cluster_(cluster), progress_(progress) {
    for (EtcdMemberInfo& member : cluster.members) {
      if (member.found() && !member.learner) participants_.push_back({.member = &member});
    }
  }

  absl::StatusOr<Comparison> Run() {
    if (participants_.empty()) return absl::UnavailableError("no voting member of etcd responds");
    CAIRN_RETURN_IF_ERROR(CompareKeys());
    for (MemberReading& each : participants_) each.lease_fingerprint = each.fingerprint;
    const std::uint64_t key_differences = result_.differences;
    CAIRN_ASSIGN_OR_RETURN(result_.leases, CompareUnversioned(ReadLeases));
    result_.lease_differences = result_.differences - key_differences;
    for (MemberReading& each : participants_)
      each.lease_fingerprint = each.fingerprint - each.lease_fingerprint;
    CAIRN_ASSIGN_OR_RETURN(const std::size_t auth_rows, CompareUnversioned(ReadUsersAndRoles));
    if (auth_rows > 0 && cluster_.AllKnowAuthStatus())
      CAIRN_RETURN_IF_ERROR(CompareUnversioned(ReadAuthRevision).status());
    result_.groups = GroupBy([](const MemberReading& each) { return each.fingerprint; });
    result_.lease_groups = GroupBy([](const MemberReading& each) { return each.lease_fingerprint; });
    CAIRN_ASSERT(result_.differ() == (result_.differences > 0), "groups={} differences={}",
                 result_.groups.size(), result_.differences);
    return result_;
  }

 private:
  // Drops the participants for which `read` fails.
  absl::Status ReadAll(absl::FunctionRef<absl::Status(MemberReading&, const std::stop_token&)> read) {
    const auto check = [&] { return progress_("comparing etcd's members", result_.keys, total_keys_); };
    const auto task = [&](std::size_t i, const std::stop_token& stop) {
      return read(participants_[i], stop);
    };
    CAIRN_ASSIGN_OR_RETURN(const auto results, RunTasks(participants_.size(), check, task));
    absl::Status failure;
    for (std::size_t i = 0; i < results.size(); ++i) {
      participants_[i].member->failure = results[i];
      failure.Update(results[i]);
    }
    std::erase_if(participants_, [](const MemberReading& each) { return !each.member->failure.ok(); });
    return participants_.size() < cluster_.majority() || result_.differences > 0 ? failure : absl::OkStatus();
  }

  absl::Status ReadLatestRevisions() {
    return ReadAll([](MemberReading& each, const std::stop_token& stop) {
      CAIRN_ASSIGN_OR_RETURN(const std::int64_t latest, ReadRevision(each.member->connection, stop));
      if (latest < std::max<std::int64_t>(1, each.latest))
        return absl::UnavailableError(
            fmt::format("the revision of {} fell to {}", NamesOf({each.member}), latest));
      each.latest = latest;
      return absl::OkStatus();
    });
  }

  // Once a member has reported a revision, a later linearizable read finds every equal member at or above it.
  // So equal members get the same revision under any load, and one that stays below it has other data.
  absl::Status ChooseRevisions() {
    for (MemberReading& each : participants_) each.revision = 0;
    std::int64_t wanted = 0;
    while (std::ranges::count(participants_, 0, &MemberReading::revision) > 0) {
      CAIRN_RETURN_IF_ERROR(ReadLatestRevisions());
      std::int64_t highest = 0;
      for (const MemberReading& each : participants_) {
        if (each.revision == 0) highest = std::max(highest, each.latest);
      }
      if (wanted == 0 || highest < wanted) wanted = highest;
      for (MemberReading& each : participants_) {
        if (each.revision == 0 && each.latest >= wanted) each.revision = wanted;
      }
    }
    return absl::OkStatus();
  }

  // After a compaction the scan continues at a newer revision, so that it ends however often etcd compacts.
  absl::Status ReadPages(const KeyPages& pages) {
    for (int compactions = 0; compactions < kMaxCompactionsPerPage; ++compactions) {
      CAIRN_RETURN_IF_ERROR(ReadAll([&](MemberReading& each, const std::stop_token& stop) {
        absl::StatusOr<KeyPage> page = pages.Read(each.member->connection, each.revision, stop);
        each.compacted = IsError(page.status(), client::ServerError::kCompacted);
        if (each.compacted) return absl::OkStatus();
        CAIRN_ASSIGN_OR_RETURN(each.page, std::move(page));
        return absl::OkStatus();
      }));
      if (std::ranges::none_of(participants_, &MemberReading::compacted)) return absl::OkStatus();
      CAIRN_RETURN_IF_ERROR(ChooseRevisions());
    }
    return absl::UnavailableError("etcd compacts each revision before its members can be compared there");
  }

  absl::Status CompareKeys() {
    CAIRN_RETURN_IF_ERROR(ChooseRevisions());
    for (KeyPages pages; !pages.done();) {
      CAIRN_RETURN_IF_ERROR(ReadPages(pages));
      std::vector<KeyPage*> read;
      for (MemberReading& each : participants_) read.push_back(&each.page);
      total_keys_ = std::max(total_keys_, static_cast<std::uint64_t>(read.front()->in_range));
      pages.Advance(read);
      for (const std::string& key : RowNames()) {
        ++result_.keys;
        result_.key_bytes += key.size();
        if (Differs(key)) AddDifference(key, "key " + QuotedName(key));
      }
    }
    const std::string name = "the current revision";
    for (MemberReading& each : participants_)
      each.page.rows = {{name, static_cast<std::uint64_t>(each.revision)}};
    if (Differs(name)) AddDifference(name, name);
    return absl::OkStatus();
  }

  // Such state cannot be read at a revision, so a difference counts only if repeated readings are the same.
  // Returns the number of rows.
  absl::StatusOr<std::size_t> CompareUnversioned(absl::StatusOr<Rows> (*rows_of)(const Connection&,
                                                                                 const std::stop_token&)) {
    const auto read = [&](MemberReading& each, const std::stop_token& stop) {
      CAIRN_ASSIGN_OR_RETURN(each.page.rows, rows_of(each.member->connection, stop));
      return absl::OkStatus();
    };
    CAIRN_RETURN_IF_ERROR(ReadAll(read));
    std::set<std::string> names = RowNames();
    const std::size_t count = names.size();
    std::erase_if(names, [&](const std::string& name) { return !Differs(name); });
    for (MemberReading& each : participants_) each.first_reading = std::exchange(each.page.rows, {});
    for (int reading = 1; reading < kReadings && !names.empty(); ++reading) {
      CAIRN_RETURN_IF_ERROR(ReadAll(read));
      std::erase_if(names, [&](const std::string& name) { return !Differs(name) || Changed(name); });
    }
    for (const std::string& name : names) AddDifference(name, name);
    return count;
  }

  [[nodiscard]] std::set<std::string> RowNames() const {
    std::set<std::string> names;
    for (const MemberReading& each : participants_) {
      for (const auto& row : each.page.rows) names.insert(row.first);
    }
    return names;
  }

  [[nodiscard]] bool Differs(const std::string& name) const {
    const std::optional<std::uint64_t> first = RowOf(participants_.front().page.rows, name);
    return std::ranges::any_of(
        participants_, [&](const MemberReading& each) { return RowOf(each.page.rows, name) != first; });
  }

  [[nodiscard]] bool Changed(const std::string& name) const {
    return std::ranges::any_of(participants_, [&](const MemberReading& each) {
      return RowOf(each.page.rows, name) != RowOf(each.first_reading, name);
    });
  }

  void AddDifference(const std::string& name, const std::string& subject) {
    ++result_.differences;
    Group missing;
    for (MemberReading& each : participants_) {
      const std::optional<std::uint64_t> row = RowOf(each.page.rows, name);
      each.fingerprint +=
          Checksum(row ? fmt::to_string(*row) : "missing", Checksum(fmt::to_string(result_.differences)));
      if (!row) missing.push_back(each.member);
    }
    if (result_.examples.size() == kMaxExamples) return;
    const auto row_of = [&](const MemberReading& each) { return RowOf(each.page.rows, name).value_or(0); };
    result_.examples.push_back(missing.empty()
                                   ? fmt::format("{} differs ({})", subject, Against(GroupBy(row_of)))
                                   : fmt::format("{} is missing on {}", subject, NamesOf(missing)));
  }

  [[nodiscard]] std::vector<Group> GroupBy(
      absl::FunctionRef<std::uint64_t(const MemberReading&)> value) const {
    std::map<std::uint64_t, std::size_t> positions;
    std::vector<Group> groups;
    for (const MemberReading& each : participants_) {
      const auto [position, added] = positions.emplace(value(each), groups.size());
      (added ? groups.emplace_back() : groups[position->second]).push_back(each.member);
    }
    std::ranges::sort(groups, [](const Group& a, const Group& b) {
      return a.size() != b.size() ? a.size() > b.size() : a.front() < b.front();
    });
    return groups;
  }

  const EtcdMemberList& cluster_;
  const Progress& progress_;
  std::vector<MemberReading> participants_;
  std::uint64_t total_keys_ = 1;
  Comparison result_;
};

}  // namespace

std::size_t Comparison::compared() const {
  std::size_t count = 0;
  for (const Group& group : groups) count += group.size();
  return count;
}

std::string Comparison::Describe() const {
  return fmt::format(
      "{}: {}{}", Against(groups), JoinText(examples, "; "),
      differences > examples.size() ? fmt::format("; and {} more", differences - examples.size()) : "");
}

absl::StatusOr<Comparison> CompareMembers(EtcdMemberList& cluster, const Progress& progress) {
  return MemberComparer(cluster, progress).Run();
}

std::string NamesOf(const Group& group) {
  std::vector<std::string> names;
  for (const EtcdMemberInfo* member : group) names.push_back(EscapeUnprintable(member->name));
  return JoinText(names, ", ");
}

std::vector<std::string> DescribeLeftOut(const EtcdMemberList& cluster) {
  std::vector<std::string> lines;
  for (const EtcdMemberInfo& member : cluster.members) {
    if (member.learner || member.failure.ok()) continue;
    lines.push_back(
        EscapeUnprintable(fmt::format("{} was not compared: {}", member.name, MessageOf(member.failure))));
  }
  if (!cluster.listed)
    lines.push_back(
        fmt::format("a proxy hides the member list, and leads to {} of the members", cluster.members.size()));
  return lines;
}

}  // namespace cairn::kv::etcd::compare

#include "kv/feature/etcd/swap/etcd_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <tuple>
#include <utility>

#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::kv::etcd::swap {

absl::StatusOr<EtcdLog> EtcdLog::Read(Segments segments, std::uint64_t snapshot_limit) {
  EtcdLog log;
  log.snapshot_limit_ = snapshot_limit;
  WalReader reader;
  for (std::size_t i = 0; i < segments.size(); ++i) {
    const auto torn_end =
        i + 1 == segments.size() ? WalReader::TornEnd::kIgnore : WalReader::TornEnd::kReject;
    CAIRN_RETURN_IF_ERROR(reader.Read(*segments[i], torn_end, [&](const WalReader::Record& record) {
      return log.Add(i, record).ok()
                 ? absl::OkStatus()
                 : Corruption(segments[i]->name(), record.offset, "a record is malformed");
    }));
  }
  CAIRN_RETURN_IF_ERROR(log.CheckComplete());
  log.segments_ = std::move(segments);
  return log;
}

absl::Status EtcdLog::Add(std::size_t segment, const WalReader::Record& record) {
  const auto located = [&](const auto& message) {
    return Location{.position = {.term = message.term(), .index = message.index()},
                    .segment = segment,
                    .offset = record.offset,
                    .length = record.length};
  };
  if (record.type == kMetadataRecord) {
    CAIRN_ASSIGN_OR_RETURN(const auto metadata, ParseLogged<walpb::Metadata>(record.data));
    member_ = metadata.member();
    cluster_ = metadata.cluster();
  } else if (record.type == kEntryRecord) {
    CAIRN_ASSIGN_OR_RETURN(const auto entry, ParseLogged<walpb::Entry>(record.data));
    if (entry.type() > 1) return absl::DataLossError("etcd does not use joint consensus");
    // A later leader's entry replaces the log from its index on.
    while (!entries_.empty() && entries_.back().position.index >= entry.index()) entries_.pop_back();
    if (entry.index() > snapshot_.index) entries_.push_back(located(entry));
  } else if (record.type == kStateRecord) {
    CAIRN_ASSIGN_OR_RETURN(const auto state, ParseLogged<walpb::HardState>(record.data));
    term_ = state.term();
    commit_ = state.commit();
    AdoptCommittedSnapshots();
  } else if (record.type == kSnapshotRecord) {
    CAIRN_ASSIGN_OR_RETURN(const auto taken, ParseLogged<walpb::Snapshot>(record.data));
    if (taken.index() < snapshot_limit_) pending_snapshots_.push_back(located(taken));
    AdoptCommittedSnapshots();
  }
  return absl::OkStatus();
}

void EtcdLog::KeepCovered(const Location& entry) {
  constexpr std::size_t kMostCovered = 200'000;
  if (!covered_.empty() && covered_.back().position.index + 1 != entry.position.index) covered_.clear();
  covered_.push_back(entry);
  if (covered_.size() > kMostCovered) covered_.pop_front();
}

// etcd records a received snapshot before the commit index, and ignores it after a crash between the two.
void EtcdLog::AdoptCommittedSnapshots() {
  for (const Location& snapshot : pending_snapshots_) {
    if (snapshot.position.index > commit_ || snapshot.position.index <= snapshot_.index) continue;
    snapshot_ = snapshot.position;
    bool conflicts = false;
    for (; !entries_.empty() && entries_.front().position.index <= snapshot_.index; entries_.pop_front()) {
      conflicts = entries_.front().position.term != snapshot_.term;
      KeepCovered(entries_.front());
    }
    // Raft §5.3: only a matching last entry shows that the earlier ones were committed.
    if (!covered_.empty() && covered_.back().position != snapshot_) covered_.clear();
    if (!conflicts) continue;
    std::erase_if(entries_, [&](const Location& entry) {
      return std::tie(entry.segment, entry.offset) < std::tie(snapshot.segment, snapshot.offset);
    });
  }
  std::erase_if(pending_snapshots_, [this](const Location& each) { return each.position.index <= commit_; });
}

absl::Status EtcdLog::CheckComplete() const {
  if (member_ == 0) return absl::DataLossError("etcd's write-ahead log does not name its member");
  if (last().index - snapshot_.index == entries_.size() && last().index >= commit_) return absl::OkStatus();
  return absl::DataLossError(
      fmt::format("etcd's write-ahead log lacks entries after its snapshot at index {}", snapshot_.index));
}

absl::Status EtcdLog::ScanAfter(std::uint64_t index, Visit visit) const {
  return Scan(std::max(index, snapshot_.index), last().index, visit);
}

absl::Status EtcdLog::Scan(std::uint64_t after, std::uint64_t until, Visit visit) const {
  if (after >= until) return absl::OkStatus();
  CAIRN_ASSERT(after >= readable_after(), "after={} readable_after={}", after, readable_after());
  CAIRN_ASSERT(until <= last().index, "until={} last={}", until, last().index);
  std::string bytes;
  for (; after < until; ++after) {
    const Location& location =
        after < snapshot_.index ? covered_[after - readable_after()] : entries_[after - snapshot_.index];
    CAIRN_ASSERT(location.position.index == after + 1, "entry {} after {}", location.position.index, after);
    CAIRN_RETURN_IF_ERROR(segments_[location.segment]->Read(location.offset, location.length, bytes));
    CAIRN_ASSIGN_OR_RETURN(const auto record, ParseLogged<walpb::Record>(bytes));
    CAIRN_ASSIGN_OR_RETURN(const auto entry, ParseLogged<walpb::Entry>(record.data()));
    const absl::Status status =
        visit({.index = location.position.index, .changes_members = entry.type() != 0, .data = entry.data()});
    if (!status.ok()) return Annotate(status, fmt::format("entry {} of etcd's log", location.position.index));
  }
  return absl::OkStatus();
}

namespace {

constexpr std::size_t kLogPageBytes = 1 << 20;
constexpr int kLogPageEntries = 4096;
constexpr std::size_t kLargestEntryBytes = std::size_t{2} << 30;  // Protobuf's limit.

}  // namespace

absl::StatusOr<v1::ComparisonResponse> ReadLogPage(const EtcdLog& log, const v1::ComparisonRequest& request) {
  v1::ComparisonResponse page;
  page.set_compacted(request.entries_after() < log.readable_after());
  if (page.compacted()) return page;
  std::size_t space = kLogPageBytes;
  const auto add = [&](const EtcdLog::Entry& entry) {
    std::string_view data = entry.changes_members ? "" : entry.data;
    if (page.entries().empty()) data.remove_prefix(std::min<std::uint64_t>(request.offset(), data.size()));
    page.set_continues(data.size() > space);
    page.add_entries(std::string(data.substr(0, space)));
    space -= std::min(space, data.size());
    return absl::OkStatus();
  };
  for (std::uint64_t index = request.entries_after();
       index < log.last().index && space > 0 && page.entries_size() < kLogPageEntries; ++index)
    CAIRN_RETURN_IF_ERROR(log.Scan(index, index + 1, add));
  return page;
}

absl::Status ScanPeerLog(AskPeer ask, std::uint64_t after, std::uint64_t last, EtcdLog::Visit visit) {
  std::string data;
  while (after < last) {
    v1::ComparisonRequest request;
    request.set_entries_after(after);
    request.set_offset(data.size());
    CAIRN_ASSIGN_OR_RETURN(const v1::ComparisonResponse page, ask(request));
    for (int i = 0; i < page.entries_size() && after < last; ++i) {
      data += page.entries(i);
      if (page.continues() && i + 1 == page.entries_size()) break;
      const absl::Status status = visit({.index = ++after, .data = data});
      if (!status.ok()) return Annotate(status, fmt::format("entry {} of etcd's log", after));
      data.clear();
    }
    if ((after == request.entries_after() && data.size() == request.offset()) ||
        data.size() > kLargestEntryBytes)
      return absl::UnavailableError(fmt::format("the peer did not send entry {}", after + 1));
  }
  return absl::OkStatus();
}

}  // namespace cairn::kv::etcd::swap

#include "kv/etcd/swap/log_transfer.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "raft/base/status.h"

namespace cairn::kv::etcd::swap {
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
